//! Recovery shares as people bring them back: pages that were printed, or typed off from paper.
//!
//! A person who has typed a hundred digits does not want to compare them all, so a mistake is named by its place. The groups of a
//! share are what stands between its dashes; `SRSHARE1` is the first.

use strongroom_types::{ToMessage, text::to_half_width};
use zeroize::Zeroizing;

use crate::shares::Share;

/// Begins a share, whatever else is on its page.
const MARK: &str = "srshare1";
const GROUPS: usize = 13;
/// Groups before the first that has digits alone: the mark, such as `2of3`, and the share's number.
const GROUPS_BEFORE_DIGITS: usize = 3;
/// Digits of the groups from there on: the key's id, the share, and the checksum.
const DIGITS: [usize; GROUPS - GROUPS_BEFORE_DIGITS] = [16, 8, 8, 8, 8, 8, 8, 8, 8, 8];

/// A mistake on a page. Groups and digits are counted from 1.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error, ToMessage)]
pub enum PageError {
    #[message("share-prefix-missing")]
    NoShare,
    /// A dash or a group too many, or one that is missing.
    #[message("share-group-count-wrong", count = found, expected = GROUPS)]
    Groups { found: usize },
    #[message("share-group-length-wrong", group, count = found, expected = needed)]
    Length { group: usize, found: usize, needed: usize },
    #[message("share-digit-not-hex", group, position = digit)]
    NoDigit { group: usize, digit: usize },
    /// With another one in its place the checksum fits.
    #[message("share-digit-wrong", group, position = digit)]
    WrongDigit { group: usize, digit: usize },
    #[message("share-digits-transposed", group, position = digit)]
    Swapped { group: usize, digit: usize },
    #[message("share-multiple-digits-wrong")]
    Several,
}

/// The share on a page. Other words on it, upper case, full width, spaces and line breaks do not matter.
pub fn parse_share_page(page: &str) -> Result<Share, PageError> {
    let letters = extract_share_text(page).ok_or(PageError::NoShare)?;
    check_share_format(&letters)?;
    match letters.parse() {
        Ok(share) => Ok(share),
        Err(_) => Err(find_typo(&letters).unwrap_or(PageError::Several)),
    }
}

/// The share's own letters, from its mark to the next empty line.
fn extract_share_text(page: &str) -> Option<Zeroizing<String>> {
    // Line breaks must stay, because an empty line ends the share.
    let narrow = |letter: char| if letter.is_whitespace() { letter } else { to_half_width(letter) };
    let mut plain = Zeroizing::new(String::with_capacity(page.len()));
    plain.extend(page.chars().map(|letter| narrow(letter).to_ascii_lowercase()));
    let share = &plain[plain.find(MARK)?..];
    let mut letters = Zeroizing::new(String::with_capacity(share.len()));
    let lines = share.lines().map(str::trim).take_while(|line| !line.is_empty());
    letters.extend(lines.flat_map(str::chars).filter(|letter| !letter.is_whitespace()).map(normalise_dash));
    Some(letters)
}

/// Programs for texts make longer dashes of those that are typed.
const fn normalise_dash(letter: char) -> char {
    match letter {
        '\u{2010}'..='\u{2015}' | '\u{2212}' => '-',
        other => other,
    }
}

fn check_share_format(letters: &str) -> Result<(), PageError> {
    let found = letters.split('-').count();
    if found != GROUPS {
        return Err(PageError::Groups { found });
    }
    for (at, (digits, needed)) in letters.split('-').skip(GROUPS_BEFORE_DIGITS).zip(DIGITS).enumerate() {
        let group = at + GROUPS_BEFORE_DIGITS + 1;
        let found = digits.chars().count();
        if let Some(at) = digits.chars().position(|digit| !digit.is_ascii_hexdigit()) {
            return Err(PageError::NoDigit { group, digit: at + 1 });
        }
        if found != needed {
            return Err(PageError::Length { group, found, needed });
        }
    }
    Ok(())
}

/// The one digit, or the two neighbours, without whose mistake the checksum fits.
fn find_typo(letters: &str) -> Option<PageError> {
    if !letters.is_ascii() {
        return None;
    }
    let fits = |bytes: &[u8]| std::str::from_utf8(bytes).is_ok_and(|text| text.parse::<Share>().is_ok());
    let mut tried = Zeroizing::new(letters.as_bytes().to_vec());
    for at in MARK.len()..tried.len() {
        let typed = tried[at];
        if typed == b'-' {
            continue;
        }
        let before = &letters[..at];
        let group = before.split('-').count();
        let digit = at - before.rfind('-').map_or(0, |dash| dash + 1) + 1;
        for other in *b"0123456789abcdef" {
            tried[at] = other;
            if fits(&tried) {
                return Some(PageError::WrongDigit { group, digit });
            }
        }
        tried[at] = typed;
        if at + 1 < tried.len() {
            tried.swap(at, at + 1);
            if fits(&tried) {
                return Some(PageError::Swapped { group, digit });
            }
            tried.swap(at, at + 1);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        shares::{self, CombineError},
        testing::seeded_bytes,
        wrap::KeyEncryptionKey,
    };

    fn recover_key_from_pages(pages: &[impl AsRef<str>]) -> Result<KeyEncryptionKey, CombineError> {
        let shares: Vec<_> = pages.iter().map(|page| parse_share_page(page.as_ref()).expect("a share")).collect();
        shares::combine(&shares)
    }

    fn kek() -> KeyEncryptionKey {
        KeyEncryptionKey::from_bytes([0x35; 32])
    }

    /// Pages as they come from a printer.
    fn printed_share_pages() -> Vec<String> {
        let mut seed = 0;
        let random = |bytes: &mut [u8]| {
            seed += 1;
            bytes.copy_from_slice(&seeded_bytes(bytes.len(), seed));
        };
        let shares = shares::split(&kek(), 2, 3, random).expect("possible numbers");
        let page = |share: &Share| {
            format!("Recovery share {} of 3.\nPrint it - and delete it.\n\n{}\n", share.index(), *share.to_text())
        };
        shares.iter().map(page).collect()
    }

    /// Changes the share's text by its groups.
    fn edit_share_groups(page: &str, change: impl FnOnce(&mut Vec<String>)) -> String {
        let mut groups = page.trim().rsplit('\n').next().expect("a share").split('-').map(str::to_owned).collect();
        change(&mut groups);
        groups.join("-")
    }

    #[test]
    fn any_two_pages_give_the_key_however_they_were_typed() {
        let pages = printed_share_pages();
        for two in [[0, 1], [2, 0], [1, 2]] {
            let two = two.map(|at| pages[at].as_str());
            assert_eq!(recover_key_from_pages(&two).expect("they fit").expose(), kek().expose());
        }
        let typed =
            edit_share_groups(&pages[1], |groups| groups[6].push('\n')).to_uppercase().replace('-', " \u{2013} ");
        assert_eq!(recover_key_from_pages(&[typed, pages[2].clone()]).expect("they fit").expose(), kek().expose());
        let wide =
            pages[0].replace("SRSHARE1", "ＳＲＳＨＡＲＥ１").replace('-', "－").replace('3', "３") + "\nKept by 张三";
        assert_eq!(recover_key_from_pages(&[wide, pages[2].clone()]).expect("they fit").expose(), kek().expose());
        assert!(matches!(recover_key_from_pages(&pages[..1]), Err(CombineError::TooFew { .. })));
    }

    #[test]
    fn a_mistake_is_named_by_its_place() {
        let page = &printed_share_pages()[0];
        let other = |digit: u8| if digit == b'7' { "8" } else { "7" };
        for group in GROUPS_BEFORE_DIGITS..GROUPS {
            let wrong = edit_share_groups(page, |groups| {
                let digit = other(groups[group].as_bytes()[4]);
                groups[group].replace_range(4..5, digit);
            });
            assert_eq!(parse_share_page(&wrong), Err(PageError::WrongDigit { group: group + 1, digit: 5 }));
        }
        type Slip = fn(&mut Vec<String>);
        let cases: [(Slip, PageError); 5] = [
            (|groups| groups[7].insert(2, 'a'), PageError::Length { group: 8, found: 9, needed: 8 }),
            (|groups| groups[7].replace_range(2..3, "o"), PageError::NoDigit { group: 8, digit: 3 }),
            (|groups| drop(groups.remove(5)), PageError::Groups { found: 12 }),
            (|groups| groups[2] = "3".to_owned(), PageError::WrongDigit { group: 3, digit: 1 }),
            (|groups| groups[9] = "00000000".to_owned(), PageError::Several),
        ];
        for (change, expected) in cases {
            assert_eq!(parse_share_page(&edit_share_groups(page, change)), Err(expected));
        }
        assert_eq!(parse_share_page("my shopping list"), Err(PageError::NoShare));
    }

    #[test]
    fn neighbours_that_changed_places_are_found() {
        let page = &printed_share_pages()[0];
        let digits = edit_share_groups(page, |_| ()).split('-').nth(8).expect("a group").to_owned();
        let at = (0..7).find(|at| digits.as_bytes()[*at] != digits.as_bytes()[at + 1]).expect("not all are alike");
        let swapped = edit_share_groups(page, |groups| {
            let mut bytes = groups[8].clone().into_bytes();
            bytes.swap(at, at + 1);
            groups[8] = String::from_utf8(bytes).expect("digits");
        });
        assert_eq!(parse_share_page(&swapped), Err(PageError::Swapped { group: 9, digit: at + 1 }));
    }
}
