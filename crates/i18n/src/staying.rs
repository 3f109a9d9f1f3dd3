//! What stays beside the items of a disposal or a removal, in the same words on every page and form.

use strongroom_proto::disposal::Staying;
use strongroom_types::{Joint, Message, msg};

/// The sentences above the list, which also say what it leaves out. `None` if nothing stays.
#[must_use]
pub fn summary(staying: &Staying) -> Option<Message> {
    let count = staying.items.len() + staying.hidden_count as usize;
    let parts = [
        (count > 0).then(|| msg!("staying-items", count)),
        (staying.hidden_count > 0).then(|| msg!("staying-items-hidden", count = staying.hidden_count)),
        staying.cut.then(|| msg!("staying-items-cut")),
    ];
    Some(Joint::Space.join(parts.into_iter().flatten())).filter(|summary| !summary.is_empty())
}
