//! Shards that restored metadata does not know go by the word of two people, and nothing else goes that way.

use strongroom_custody::{
    Command,
    disposal::erasure,
    organisation::{
        orphans::{self, DisposeOrphans, NoteOrphans},
        restore::RESTORES,
    },
};
use strongroom_types::{DiskId, Reason};

use crate::{
    fixture::{Cluster, item_id},
    golden,
};

fn dispose_orphans_command(items: &[u8]) -> Command {
    DisposeOrphans { items: items.iter().copied().map(item_id).collect(), reason: "已重新上传".to_owned() }.into()
}

#[test]
fn c3_strays_go_when_two_people_sign_one_list_and_a_known_item_never_does() {
    let mut cluster = Cluster::with_items();
    let items = [1, 77, 78].map(item_id).to_vec();
    let note = Command::from(NoteOrphans { disk: DiskId::new([1; 16]), slots: Vec::new(), items, is_last: true });
    cluster.assert_node_refused(note.clone(), Reason::NotFound);
    RESTORES.write(&mut cluster.rows, &0, &golden::sample_restore_row());
    cluster.apply_as_node(note).expect("noted");
    assert_eq!(orphans::items_for_next_decision(&cluster.rows).expect("reads"), [77, 78].map(item_id));
    cluster.assert_refused("legal", dispose_orphans_command(&[1, 77]), Reason::WrongState);
    cluster.assert_refused("legal", dispose_orphans_command(&[79]), Reason::WrongState);

    let permits = |cluster: &Cluster| {
        erasure::parse_permitted_erasure(&cluster.last_record().to_bytes()).ok().map(|permit| permit.count)
    };
    cluster.apply_ok("legal", dispose_orphans_command(&[77]));
    assert_eq!(permits(&cluster), None);
    cluster.assert_refused("legal", dispose_orphans_command(&[77]), Reason::SamePerson);
    cluster.apply_ok("head", dispose_orphans_command(&[77, 78]));
    assert_eq!(permits(&cluster), None, "it is another list");
    cluster.apply_ok("legal", dispose_orphans_command(&[77, 78]));
    assert_eq!(permits(&cluster), Some(2));
    assert_eq!(orphans::items_for_next_decision(&cluster.rows).expect("reads"), []);
}
