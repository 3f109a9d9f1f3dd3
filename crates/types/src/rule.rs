//! The words of the general rules: those that follow from several texts together (`G…`) and those that no text settles
//! (`B…`, `C…`). The words of an article are in the profile of its agency.

use crate::{Message, msg};

/// The words of a general rule; none for an article or an unknown id.
///
/// ```
/// assert_eq!(strongroom_types::rule::words("G7").unwrap().english(), "long-term has no end");
/// assert_eq!(strongroom_types::rule::words("R-000-21a"), None);
/// ```
#[must_use]
pub fn words(id: &str) -> Option<Message> {
    Some(match id {
        "G1" => msg!("general-rule-g1"),
        "G2" => msg!("general-rule-g2"),
        "G3" => msg!("general-rule-g3"),
        "G4" => msg!("general-rule-g4"),
        "G5" => msg!("general-rule-g5"),
        "G6" => msg!("general-rule-g6"),
        "G7" => msg!("general-rule-g7"),
        "G8" => msg!("general-rule-g8"),
        "G9" => msg!("general-rule-g9"),
        "G10" => msg!("general-rule-g10"),
        "G11" => msg!("general-rule-g11"),
        "G12" => msg!("general-rule-g12"),
        "B9" => msg!("general-rule-b9"),
        "B10" => msg!("general-rule-b10"),
        "C1" => msg!("general-rule-c1"),
        "C2" => msg!("general-rule-c2"),
        "C3" => msg!("general-rule-c3"),
        "C4" => msg!("general-rule-c4"),
        "C5" => msg!("general-rule-c5"),
        "C6" => msg!("general-rule-c6"),
        "C7" => msg!("general-rule-c7"),
        _ => return None,
    })
}
