//! What a head costs in each format, the step from one to the other, and heads that cannot be read.

use serde_json::{Value, json};
use strongroom_archive::{
    layout::{self, Format, Head},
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
#[allow(clippy::print_stdout, reason = "the design note quotes these counts")]
async fn a_head_costs_what_changed_and_an_upgrade_keeps_the_tables() {
    let mut world = World::with_rules_version(5, 4000, None).await;
    world.shared_tables = 500;
    world.restart_jobs();
    world.archive_more_items(23).await;
    let (flat_bytes, flat) = (world.measure_bytes_per_item().await, world.newest_readable_head().await.unwrap());
    let stored = world.decrypt_object_json(&flat.name);
    assert_eq!((&stored["format"], stored.get("tree")), (&json!("strongroom-archive/1"), None));
    assert!(world.decrypt_object_json(&flat.indexes[0].object.name)[0]["receipt"].is_string());

    world.cluster.catalog.use_newest_rules();
    world.archive_more_items(1).await;
    let first = world.newest_readable_head().await.unwrap();
    // A writer that starts finds its lists again.
    world.restart_jobs();
    let (tree_bytes, tree) = (world.measure_bytes_per_item().await, world.newest_readable_head().await.unwrap());
    let for_an_item = |head: &Head| head.indexes.iter().map(|part| part.size_bytes).sum::<u64>() / head.items.unwrap();
    println!("a head: {flat_bytes} and {tree_bytes} bytes; an item: {} and {}", for_an_item(&flat), for_an_item(&tree));
    assert!(tree_bytes * 2 < flat_bytes && for_an_item(&tree) * 3 < for_an_item(&flat) * 2);
    let new_lists = objects_of_parts(&tree.lists).difference(&objects_of_parts(&first.lists)).count();
    assert!(new_lists * 2 < tree.lists.len(), "{new_lists} of {}", tree.lists.len());
    assert_eq!(tree.indexes[0].object, first.indexes[0].object);
    assert_eq!((tree.format, tree.tables.len()), (Format::Tree, 501));
    assert_eq!(objects_of_parts(&tree.tables).intersection(&objects_of_parts(&flat.tables)).count(), 500);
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
