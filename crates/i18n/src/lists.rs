//! Lists within a sentence, which must stay readable in a cluster of any size.

use strongroom_types::{Joint, Message, ToMessage, msg};

/// As many names as fit a line beside their sentence.
pub const NAMED_MAX: usize = 8;

/// The first few of a list that can grow, and how many more it has.
pub fn first_few_and_rest_count(parts: impl IntoIterator<Item = impl ToMessage>) -> Message {
    let mut parts = parts.into_iter().fuse();
    let mut named: Vec<_> = parts.by_ref().take(NAMED_MAX).map(|part| part.to_message()).collect();
    let count = parts.count();
    if count > 0 {
        named.push(msg!("list-rest", count));
    }
    Joint::Comma.join(named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_list_names_its_first_eight_and_counts_the_rest() {
        let nodes =
            |count: u32| first_few_and_rest_count((1..=count).map(|number| format!("n{number}"))).render_english();
        assert_eq!(nodes(8), "n1, n2, n3, n4, n5, n6, n7, n8");
        assert_eq!(nodes(100), "n1, n2, n3, n4, n5, n6, n7, n8, and 92 more");
    }
}
