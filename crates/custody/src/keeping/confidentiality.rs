//! The classes 密级 of an item govern requests for it (G11): each adds approvals to every act and forbids some. Both are
//! asked for when the request is decided and again when it is carried out, because a class may be set in between.

use strongroom_profile::{
    Profile,
    acts::{ActRule, RequestAct},
    parts::Confidentiality,
};
use strongroom_types::{
    Cite, ItemId, Message, Rule, msg,
    rows::{RowError, Rows},
};

use crate::{
    base::step::Stop,
    keeping::{self, Class},
};

/// The rule with the approvals that the classes of these items add to it.
pub(crate) fn with_class_approvals(
    rows: &(impl Rows + ?Sized),
    profile: &Profile,
    mut rule: ActRule,
    items: &[ItemId],
) -> Result<ActRule, RowError> {
    for item in items {
        for class in classes_of(rows, *item)? {
            if let Some(added) = class_rule(profile, class).and_then(|stated| stated.approvers.clone()) {
                rule.approvers = rule.approvers.merge_requiring_both(added);
            }
        }
    }
    Ok(rule)
}

/// Refuses an act that the class of one of these items forbids. If the profile does not mention the class of an item,
/// the item can be published only if that class is open. A withdrawn item allows no act. Refuses with `RESTRICTED`.
pub(crate) fn refuse_forbidden_act(
    rows: &(impl Rows + ?Sized),
    profile: &Profile,
    act: RequestAct,
    items: &[ItemId],
) -> Result<(), Stop> {
    for item in items {
        keeping::withdrawal::refuse_withdrawn(rows, *item)?;
        let forbidding = |class: Class| match class_rule(profile, class) {
            Some(stated) if stated.refuses.contains(&act) => Some((class, Cite::from(&stated.source))),
            None if class != Class::Open && act == RequestAct::Publish => Some((class, Rule::G11.into())),
            Some(_) | None => None,
        };
        let Some((class, cite)) = classes_of(rows, *item)?.into_iter().find_map(forbidding) else { continue };
        refuse!(
            Restricted,
            cite,
            msg!(
                "item-class-forbids-action",
                item,
                class = Message::term(class.name()),
                profile = profile.name,
                action = Message::term(act.name())
            ),
            msg!("hint-correct-item-class")
        );
    }
    Ok(())
}

/// The strongest first. An item without any is open.
fn classes_of(rows: &(impl Rows + ?Sized), item: ItemId) -> Result<Vec<Class>, RowError> {
    let classes: Vec<_> = keeping::protection_in_effect(rows, item)?.classes.iter().map(|set| set.class).collect();
    Ok(if classes.is_empty() { vec![Class::Open] } else { classes })
}

/// A profile's rule for a class. Profiles write its code with an underscore.
fn class_rule(profile: &Profile, class: Class) -> Option<&Confidentiality> {
    let code = class.name().replace('-', "_");
    profile.confidentiality.iter().find(|stated| stated.code == code)
}
