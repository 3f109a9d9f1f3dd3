//! Writes the addresses of links and redirects.

use std::fmt::{Display, Write as _};

/// A name as one segment of a path, or as one value of a query.
pub(crate) fn encode_segment(name: impl Display) -> String {
    name.to_string().bytes().fold(String::new(), |mut text, byte| {
        if byte.is_ascii_alphanumeric() || b"-_.".contains(&byte) {
            text.push(byte.into());
        } else {
            write!(text, "%{byte:02X}").expect("a string grows");
        }
        text
    })
}

/// A path with a query. Empty values are left out.
pub(crate) fn with_query(path: &str, query: &[(&str, &str)]) -> String {
    let given = query.iter().filter(|(_, value)| !value.is_empty());
    let pairs: Vec<_> =
        given.map(|(name, value)| format!("{}={}", encode_segment(name), encode_segment(value))).collect();
    if pairs.is_empty() { path.to_owned() } else { format!("{path}?{}", pairs.join("&")) }
}

/// `address` if it stays at this console, and else the home page.
pub(crate) fn local_address_or_home(address: &str) -> &str {
    let is_plain = address.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'\\');
    if is_plain && address.starts_with('/') && !address.starts_with("//") { address } else { "/" }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nobody_is_sent_on_to_another_site() {
        for foreign in ["//evil.example", "/\\evil.example", "/\t/evil.example", "https://evil.example", ""] {
            assert_eq!(local_address_or_home(foreign), "/");
        }
        assert_eq!(local_address_or_home("/items?q=a"), "/items?q=a");
    }
}
