//! What a head costs, the step from format 1 to format 2, and heads that cannot be read.

use serde_json::Value;
use strongroom_archive::{
    layout::{self, Format},
    targets::Object,
};
use strongroom_types::UnixMillis;

use crate::{World, backup_key};

impl World {
    fn decrypt_object_json(&self, name: &str) -> Value {
        serde_json::from_slice(
            backup_key().decrypt_in_place(&mut self.target.lock_state().objects[name].0.clone()).unwrap(),
        )
        .unwrap()
    }

    /// Stops the jobs, and leaves the archive with heads of format 1, which name every part and have no lists.
    async fn rewrite_heads_in_format_1(&mut self) {
        self.jobs.shutdown().await;
        for (_, listed) in layout::list_heads(&self.target, "").await.unwrap() {
            let head = layout::open_head(&self.target, &backup_key(), &listed).await.unwrap().unwrap();
            let mut fields = serde_json::to_value(&head).unwrap();
            fields["format"] = "strongroom-archive/1".into();
            fields.as_object_mut().unwrap().remove("tree").unwrap();
            let bytes = backup_key().encrypt(&serde_json::to_vec(&fields).unwrap());
            self.target.lock_state().objects.get_mut(&head.name).unwrap().0 = bytes;
        }
    }

    /// The bytes of heads, lists and indexes that one more item costs.
    async fn measure_bytes_per_item(&self) -> usize {
        let before = self.object_names_with_prefix("");
        self.archive_more_items(1).await;
        let state = self.target.lock_state();
        let new = state.objects.iter().filter(|(name, _)| !before.contains(*name) && !name.starts_with("packs/"));
        new.map(|(_, (bytes, _))| bytes.len()).sum()
    }

    async fn try_restore_tables(&self) -> Result<usize, String> {
        let (head, folder) = (self.newest_readable_head().await.unwrap(), tempfile::tempdir().unwrap());
        let done = layout::download_tables(&self.target, &head, folder.path(), drop).await;
        done.map(|()| head.tables.len()).map_err(|refusal| refusal.message.render_english())
    }
}

fn objects_of_parts(parts: &[layout::MetadataPart]) -> std::collections::BTreeSet<&Object> {
    parts.iter().map(|part| &part.object).collect()
}

#[tokio::test(start_paused = true)]
async fn an_archive_of_format_1_is_read_back_and_goes_on_in_format_2_with_its_tables() {
    let mut world = World::new(60_000, None).await;
    world.rewrite_heads_in_format_1().await;
    let flat = world.newest_readable_head().await.unwrap();
    assert_eq!((flat.format, flat.lists.len(), world.try_restore_tables().await), (Format::Flat, 0, Ok(2)));
    let flat_heads = world.object_names_with_prefix("heads/");

    world.restart_jobs();
    assert_eq!(world.run_read_back().await, [0, 0]);
    world.archive_more_items(1).await;
    let tree = world.newest_readable_head().await.unwrap();
    assert_eq!((tree.format, &tree.tables[0].object), (Format::Tree, &flat.tables[0].object));
    world
        .wait_until_checking("the pruning", |_| world.object_names_with_prefix("heads/").is_disjoint(&flat_heads))
        .await;
    assert_eq!((world.try_restore_tables().await, world.run_read_back().await), (Ok(2), [0, 0]));
}

#[tokio::test(start_paused = true)]
async fn a_head_costs_what_changed() {
    let mut world = World::new(4000, None).await;
    world.shared_tables = 500;
    world.restart_jobs();
    world.archive_more_items(25).await;
    let first = world.newest_readable_head().await.unwrap();
    // A writer that starts finds its lists again.
    world.restart_jobs();
    let (tree_bytes, tree) = (world.measure_bytes_per_item().await, world.newest_readable_head().await.unwrap());
    let listing_bytes = serde_json::to_vec(&tree.parts().collect::<Vec<_>>()).unwrap().len();
    assert!(tree_bytes < listing_bytes, "{tree_bytes} bytes, and two heads that list all take twice {listing_bytes}");
    let new_lists = objects_of_parts(&tree.lists).difference(&objects_of_parts(&first.lists)).count();
    assert!(new_lists * 2 < tree.lists.len(), "{new_lists} of {}", tree.lists.len());
    assert_eq!(tree.indexes[0].object, first.indexes[0].object);
    assert_eq!((tree.format, tree.tables.len()), (Format::Tree, 501));
    assert_eq!(objects_of_parts(&tree.tables).intersection(&objects_of_parts(&first.tables)).count(), 500);
    let entries = tree
        .indexes
        .iter()
        .flat_map(|part| world.decrypt_object_json(&part.object.name)["entries"].as_array().cloned());
    let items: std::collections::BTreeSet<_> = entries.flatten().map(|entry| entry["item"].to_string()).collect();
    assert_eq!(items.len() as u64, world.archive_row().archived_count());
    // Earlier programs need these keys, and so stop at this head.
    assert!(["tables", "indexes"].iter().all(|name| world.decrypt_object_json(&tree.name).get(name).is_none()));
}

#[tokio::test(start_paused = true)]
async fn g1_a_bad_list_costs_only_what_it_names_and_is_written_again_alone() {
    let world = World::new(10_000, None).await;
    let head = world.newest_readable_head().await.unwrap();
    let [tables, spare_tables, indexes, spare_indexes] = &head.lists[..] else { panic!("{:?}", head.lists) };
    let flip =
        |part: &layout::MetadataPart| world.target.lock_state().objects.get_mut(&part.object.name).unwrap().0[3] ^= 1;
    [tables, indexes, spare_indexes].into_iter().for_each(flip);
    assert_eq!(world.try_restore_tables().await, Ok(2));
    flip(spare_tables);
    assert!(world.try_restore_tables().await.unwrap_err().contains(&tables.object.name));

    world.wait_until_unchecked("the finding", |row| row.rewrites == 1).await;
    let found = world.archive_row().head;
    world.wait_until_unchecked("a new head", |row| row.head != found).await;
    assert_eq!((world.try_restore_tables().await, world.run_read_back().await), (Ok(2), [0, 0]));
    let mended = world.newest_readable_head().await.unwrap();
    assert_eq!(
        (&mended.tables[0].object, objects_of_parts(&mended.indexes)),
        (&head.tables[0].object, objects_of_parts(&head.indexes))
    );
}

#[tokio::test(start_paused = true)]
async fn a_head_that_is_too_large_or_too_new_is_refused_with_its_cause() {
    let world = World::new(10_000, None).await;
    let object = Object { name: "heads/later".to_owned(), version: String::new() };
    let bytes = backup_key().encrypt(br#"{"format":"strongroom-archive/3","name":"heads/later"}"#);
    world.target.lock_state().objects.insert(object.name.clone(), (bytes.clone(), UnixMillis(0)));
    for (size_bytes, cause) in [(bytes.len() as u64, "strongroom-archive/3"), (3 << 30, "the limit is")] {
        let refusal =
            layout::open_head(&world.target, &backup_key(), &(object.clone(), size_bytes)).await.err().unwrap();
        assert!(refusal.message.render_english().contains(cause), "{refusal}");
    }
}
