//! Generates `docs/reference/api.md`, an index of the gRPC services, from the comments in `proto/`.

use std::fmt::Write as _;

use crate::{SourceFile, tidy::Finding};

const PAGE: &str = "docs/reference/api.md";
/// Calls between nodes are no API.
const INTERNAL: &str = "proto/strongroom/peer/";

const HEAD: &str = "\
# gRPC API

<!-- Generated: cargo run -p xtask -- api > docs/reference/api.md -->

Each heading links to the `.proto` file, which documents every call and field. [Write a client](../clients/python.md) covers
TLS, retries, errors and signing.
";

const ACTS: &str = "
## Acts

A profile can narrow these roles, and never widen them.

| act | roles | meaning |
|---|---|---|
";

const SIGNED: &str = "
## Signed lines

`ShowDecisionText` [gives the text to sign](../use/http.md#request-and-approve) for every signed call. Check it before you sign.

The calls below sign fields of their request, a line for each value. A flag that is set has the value `yes`.
The other signed calls add what is being decided, such as the items of a request.

| call | act | lines, in order (field) |
|---|---|---|
";

/// The page, as it must be.
#[must_use]
pub fn render_page(files: &[SourceFile]) -> String {
    let mut page = HEAD.to_owned();
    for file in files.iter().filter(|file| file.path.ends_with(".proto") && !file.path.starts_with(INTERNAL)) {
        let lines: Vec<&str> = file.text.lines().collect();
        for (at, line) in lines.iter().enumerate() {
            let Some(name) = line.strip_prefix("service ").and_then(|rest| rest.strip_suffix(" {")) else { continue };
            let mut comment: Vec<_> = lines[..at].iter().rev().map_while(|line| line.strip_prefix("// ")).collect();
            comment.reverse();
            let calls: Vec<_> =
                lines[at..].iter().take_while(|line| **line != "}").copied().filter_map(format_rpc_name).collect();
            let _ =
                write!(page, "\n## [{name}](../../{})\n\n{}\n\n{}\n", file.path, comment.join(" "), calls.join(", "));
        }
    }
    page + &render_acts_table()
}

/// The table of declarations: who may ask for each act, and the lines that they sign.
fn render_acts_table() -> String {
    macro_rules! acts {
        ($($(#[$doc:meta])* $_number:literal $act:ident $name:literal [$($role:ident)*];)*) => {
            [$((stringify!($act), $name, [$(stringify!($doc)),*].map(doc_text).concat(), &[$(stringify!($role)),*] as &[&str])),*]
        };
    }
    macro_rules! commands {
        ($($_number:tt $_name:tt $_module:tt $_rule:tt $_boxed:tt [$($act:tt)+] $_about:tt $_answer:tt
            [$($full_disk:tt)?] [$($signed:tt)?];)*) => {
            [$((stringify!($($act)+), stringify!($($full_disk)?), stringify!($($signed)?))),*]
        };
    }
    macro_rules! signed_calls {
        ($($name:literal $_command:tt $_package:tt $request:ident {$(
            $_field:tt $_type:tt [$wire:ident $($_wire:tt)?] [($line:expr) $($_line:tt)?]
        )*};)*) => { [$(($name, stringify!($request), vec![$(format!("`{}` ({})", $line, stringify!($wire))),*])),*] };
    }
    let commands = strongroom_declarations::commands!(commands);
    let mut page = ACTS.to_owned();
    for (act, name, meaning, roles) in strongroom_declarations::acts!(acts).into_iter().filter(|act| !act.3.is_empty())
    {
        let own = || commands.iter().filter(|command| command.0 == act);
        let full_disk = own().any(|command| !command.1.is_empty()).then_some(" Runs on a full metadata disk.");
        let signed = own().any(|command| !command.2.is_empty()).then_some(" Signed.");
        let notes = signed.into_iter().chain(full_disk).collect::<String>();
        let roles = roles.join(" ");
        let roles = roles.replace("UnitHead", "unit-head").to_lowercase();
        let _ = writeln!(page, "| `{name}` | {roles} |{meaning}{notes} |");
    }
    page += SIGNED;
    for (name, request, lines) in strongroom_declarations::signed_calls!(signed_calls) {
        let _ = writeln!(page, "| `{}` | `{name}` | {} |", request.trim_end_matches("Request"), lines.join(", "));
    }
    page
}

/// The text of a `doc` attribute as `stringify!` writes it.
fn doc_text(attribute: &str) -> &str {
    attribute.split_once('"').and_then(|(_, rest)| rest.rsplit_once('"')).map_or("", |(text, _)| text)
}

fn format_rpc_name(line: &str) -> Option<String> {
    let (name, messages) = line.trim_start().strip_prefix("rpc ")?.split_once('(')?;
    Some(format!("`{name}`{}", if messages.contains("stream ") { " (streaming)" } else { "" }))
}

pub(crate) fn check_page_is_current(files: &[SourceFile]) -> Option<Finding> {
    let is_current = files.iter().any(|file| file.path == PAGE && file.text == render_page(files));
    (!is_current).then(|| Finding::new(PAGE, 0, format!("out of date: cargo run -p xtask -- api > {PAGE}")))
}

#[cfg(test)]
mod tests {
    use super::*;

    const PROTO: &str = "// A package.\npackage a;\n\n// Does\n// things.\nservice AService {\n  // One.\n  \
                         rpc Show(ShowRequest) returns (ShowResponse);\n  rpc Read(R) returns (stream S);\n}\n";

    #[test]
    fn public_services_are_listed_and_a_new_call_makes_the_page_stale() {
        let mut files =
            vec![SourceFile::new("proto/a.proto", PROTO), SourceFile::new(&format!("{INTERNAL}b.proto"), PROTO)];
        let made = render_page(&files);
        let listed = "\n## [AService](../../proto/a.proto)\n\nDoes things.\n\n`Show`, `Read` (streaming)\n";
        assert_eq!(made.strip_prefix(HEAD), Some(&*format!("{listed}{}", render_acts_table())));
        assert!(made.contains("| `hold.release` | legal head |"), "{made}");
        files.push(SourceFile::new(PAGE, &made));
        assert_eq!(check_page_is_current(&files), None);
        files[0].text = PROTO.replace("Show(", "List(");
        assert!(check_page_is_current(&files).is_some());
    }
}
