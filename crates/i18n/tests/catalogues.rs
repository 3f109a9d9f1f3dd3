//! The code and the catalogues agree: every message has its sentence in each language, with the arguments that it gives.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use fluent_syntax::ast::{Entry, Expression, InlineExpression, Pattern, PatternElement};
use proc_macro2::{TokenStream, TokenTree};
use strongroom_i18n::{Lang, words};
use strongroom_types::message::{REPEATS_MAX, version_1::WORDINGS};

type Names = BTreeSet<String>;

/// A place in the code that makes a message.
struct Use {
    file: PathBuf,
    id: String,
    arguments: Names,
}

fn workspace_root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn for_each_source_file(path: &Path, read: &mut dyn FnMut(&Path, TokenStream)) {
    if path.is_dir() {
        fs::read_dir(path)
            .expect("a folder")
            .for_each(|entry| for_each_source_file(&entry.expect("an entry").path(), read));
    } else if path.extension().is_some_and(|ending| ending == "rs") {
        read(path, fs::read_to_string(path).expect("a source").parse().expect("Rust"));
    }
}

/// Finds `msg!("id", …)` and `#[message("id", …)]`.
fn collect_message_uses(file: &Path, tokens: TokenStream, found: &mut Vec<Use>) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    for (index, token) in tokens.iter().enumerate() {
        let TokenTree::Group(group) = token else { continue };
        let is_message = match &tokens[..index] {
            [.., TokenTree::Ident(name), TokenTree::Punct(mark)] => name == "msg" && mark.as_char() == '!',
            [TokenTree::Ident(name)] => name == "message",
            _ => false,
        };
        let inner: Vec<_> = group.stream().into_iter().collect();
        let mut parts = inner.split(|token| matches!(token, TokenTree::Punct(mark) if mark.as_char() == ','));
        if is_message && let Some([TokenTree::Literal(id)]) = parts.next() {
            let arguments = parts.filter_map(|part| Some(part.first()?.to_string())).collect();
            found.push(Use { file: file.to_owned(), id: id.to_string().trim_matches('"').to_owned(), arguments });
        }
        collect_message_uses(file, group.stream(), found);
    }
}

fn all_message_uses() -> Vec<Use> {
    let mut found = Vec::new();
    for_each_source_file(&workspace_root().join("crates"), &mut |file, tokens| {
        collect_message_uses(file, tokens, &mut found)
    });
    assert!(found.len() > 2000, "the sources are read wrongly: {} messages", found.len());
    found
}

/// Finds `v.translate("id")`, `table_with_translated_heads(v, "id")`, `t!(v, "id", …)` and typed columns. Ids in tables of
/// constants are only known by their form, so every other string goes to `strings`.
fn collect_console_message_uses(file: &Path, tokens: TokenStream, found: &mut Vec<Use>, strings: &mut Names) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    for (index, token) in tokens.iter().enumerate() {
        if let TokenTree::Literal(text) = token {
            strings.insert(text.to_string().trim_matches('"').to_owned());
        }
        let TokenTree::Group(group) = token else { continue };
        let inner: Vec<_> = group.stream().into_iter().collect();
        let mut parts = inner.split(|token| matches!(token, TokenTree::Punct(mark) if mark.as_char() == ','));
        if let [.., TokenTree::Ident(name), TokenTree::Punct(mark)] = &tokens[..index]
            && (name == "columns" || name == "fields")
            && mark.as_char() == '!'
        {
            let is =
                |wanted| move |token: &TokenTree| matches!(token, TokenTree::Punct(mark) if mark.as_char() == wanted);
            let fields = inner.rsplit(is(';')).next().expect("fields").split(is(','));
            found.extend(fields.filter_map(|field| Some(column_head_use(file, &field.first()?.to_string()))));
        }
        let id = match &tokens[..index] {
            [.., TokenTree::Ident(name)] if name == "translate" => parts.next(),
            [.., TokenTree::Ident(name)] if name == "table_with_translated_heads" => parts.nth(1),
            [.., TokenTree::Ident(name), TokenTree::Punct(mark)] if name == "t" && mark.as_char() == '!' => {
                parts.nth(1)
            }
            _ => None,
        };
        if let Some([TokenTree::Literal(id)]) = id {
            let arguments = parts.filter_map(|part| Some(part.first()?.to_string())).collect();
            found.push(Use { file: file.to_owned(), id: id.to_string().trim_matches('"').to_owned(), arguments });
        }
        collect_console_message_uses(file, group.stream(), found, strings);
    }
}

/// The entry that heads a typed column of a screen, as `pages::column_head` finds it.
fn column_head_use(file: &Path, name: &str) -> Use {
    let screen = file.iter().skip_while(|part| *part != "screens").nth(1).expect("a screen").to_string_lossy();
    let [own, shared] = [screen.trim_end_matches(".rs"), "ui"].map(|group| format!("{group}-{name}").replace('_', "-"));
    let id = if catalogue_ids_and_arguments("console/en").contains_key(&own) { own } else { shared };
    Use { file: file.to_owned(), id, arguments: Names::new() }
}

fn variables_in_pattern(pattern: &Pattern<&str>) -> Names {
    let of_inline = |inline: &InlineExpression<&str>| match inline {
        InlineExpression::VariableReference { id } => Some(id.name.to_owned()),
        InlineExpression::StringLiteral { .. } => None,
        other => panic!("this test does not know {other:?}"),
    };
    let of_element = |element: &PatternElement<&str>| match element {
        PatternElement::TextElement { .. } => Names::new(),
        PatternElement::Placeable { expression: Expression::Inline(inline) } => of_inline(inline).into_iter().collect(),
        PatternElement::Placeable { expression: Expression::Select { selector, variants } } => variants
            .iter()
            .flat_map(|variant| variables_in_pattern(&variant.value))
            .chain(of_inline(selector))
            .collect(),
    };
    pattern.elements.iter().flat_map(of_element).collect()
}

/// The ids of a catalogue with the arguments that their sentences show.
fn catalogue_ids_and_arguments(language: &str) -> BTreeMap<String, Names> {
    let source = fs::read_to_string(workspace_root().join(format!("locales/{language}.ftl"))).expect("a catalogue");
    let entries = fluent_syntax::parser::parse(source.as_str()).map_err(|(_, errors)| errors).expect("Fluent").body;
    let sentence = |entry: &Entry<&str>| match entry {
        // These are looked up by a name, and have tests of their own.
        Entry::Message(message) if ["cli", "head", "codes", "signs"].contains(&message.id.name.split('-').next()?) => {
            None
        }
        Entry::Message(message) => Some((message.id.name.to_owned(), variables_in_pattern(message.value.as_ref()?))),
        _ => None,
    };
    entries.iter().filter_map(sentence).collect()
}

#[test]
fn every_message_has_its_sentence_and_its_arguments_in_each_language() {
    let (uses, mut wrong) = (all_message_uses(), Vec::new());
    for language in ["en", "zh"] {
        let sentences = catalogue_ids_and_arguments(language);
        for Use { file, id, arguments } in &uses {
            // English has the system's own text, and Chinese chooses by the code.
            let fits = |shown: &Names| shown == arguments || (id == "os-error" && shown.is_subset(arguments));
            if !sentences.get(id).is_some_and(fits) {
                wrong.push(format!(
                    "{}: {id} {arguments:?}; {language}.ftl has {:?}",
                    file.display(),
                    sentences.get(id)
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

/// No code makes these, but a release could write them into a record or a row.
const ONLY_STORED: &[&str] = &[
    "command-needs-newer-rules",
    "hint-include-twin",
    "hint-upgrade-every-node",
    "hint-upgrade-or-declare-lost",
    "removal-twin-omitted",
    "rules-commit-too-early",
];

#[test]
fn the_catalogues_have_the_same_ids_and_none_that_is_unused() {
    let (english, chinese) = (catalogue_ids_and_arguments("en"), catalogue_ids_and_arguments("zh"));
    let ids = |catalogue: &BTreeMap<String, Names>| catalogue.keys().cloned().collect::<Names>();
    assert_eq!(ids(&english).symmetric_difference(&ids(&chinese)).collect::<Vec<_>>(), Vec::<&String>::new());
    let used: Names = all_message_uses().into_iter().map(|one| one.id).collect();
    let is_stored = |id: &str| WORDINGS.contains_key(id) || ONLY_STORED.contains(&id);
    let unused: Vec<_> = english.keys().filter(|id| !used.contains(*id) && !is_stored(id)).collect();
    assert!(unused.is_empty(), "no code makes {unused:?}, and no ledger can hold them");
}

/// Codes and file names of the console that begin like one of its ids.
const NOT_IDS: &[&str] = &["device-custodian", "package-", "unit-head"];

#[test]
fn the_console_has_each_of_its_entries_in_each_language_and_none_that_is_unused() {
    let (mut uses, mut strings) = (Vec::new(), Names::new());
    for_each_source_file(&workspace_root().join("crates/console/src"), &mut |file, tokens| {
        collect_console_message_uses(file, tokens, &mut uses, &mut strings)
    });
    assert!(uses.len() > 1500, "the sources are read wrongly: {} uses", uses.len());
    let (english, shared) = (catalogue_ids_and_arguments("console/en"), catalogue_ids_and_arguments("en"));
    assert_eq!(english, catalogue_ids_and_arguments("console/zh"));
    let screen = |id: &str| id.split_once('-').map(|(screen, _)| screen.to_owned());
    let screens: Names = english.keys().filter_map(|id| screen(id)).collect();
    let is_id = |text: &&String| {
        text.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-')
            && screen(text).is_some_and(|screen| screens.contains(&screen))
            && !shared.contains_key(*text)
            && !NOT_IDS.contains(&text.as_str())
    };
    let called: Names = uses.iter().map(|one| one.id.clone()).collect();
    for id in strings.difference(&called).filter(is_id) {
        uses.push(Use { file: "a table of the console".into(), id: id.clone(), arguments: Names::new() });
    }
    for Use { file, id, arguments } in &uses {
        assert_eq!(english.get(id), Some(arguments), "{}: {id}", file.display());
    }
    for id in english.keys() {
        assert!(uses.iter().any(|one| one.id == *id), "no page shows {id}");
        assert!(!shared.contains_key(id), "{id} is in en.ftl too");
    }
}

/// `Message::is_within_render_limit` counts on this.
#[test]
fn no_sentence_repeats_an_argument_more_than_the_limit() {
    for file in ["locales/en.ftl", "locales/zh.ftl", "crates/types/src/message/version_1.txt"] {
        for line in fs::read_to_string(workspace_root().join(file)).expect("reads").lines() {
            let mut holes = line
                .split('{')
                .skip(1)
                .filter_map(|rest| Some(rest.split_once('}')?.0))
                .filter(|hole| !hole.contains('"'));
            assert!(holes.all(|hole| line.matches(&format!("{{{hole}}}")).count() <= REPEATS_MAX), "{line}");
        }
    }
}

/// Ledgers hold these ids, and version 1 words its records with these arguments.
#[test]
fn what_version_1_can_say_keeps_its_ids_and_arguments() {
    let english = catalogue_ids_and_arguments("en");
    for (id, wording) in WORDINGS.iter() {
        let frozen: Names = wording.arguments.iter().map(|name| name.trim_end_matches(['*', '?']).to_owned()).collect();
        assert_eq!(english.get(*id), Some(&frozen), "{id}");
    }
}

/// The heads in `fields!` and `columns!`, and the sets of codes in `cell::code` and its like.
fn collect_heads_and_code_sets(tokens: TokenStream, found: &mut [Names; 2]) {
    let tokens: Vec<_> = tokens.into_iter().collect();
    let is = |token: &TokenTree, mark: char| matches!(token, TokenTree::Punct(it) if it.as_char() == mark);
    for (index, token) in tokens.iter().enumerate() {
        let TokenTree::Group(group) = token else { continue };
        let inner: Vec<_> = group.stream().into_iter().collect();
        match &tokens[..index] {
            [.., TokenTree::Ident(name), mark] if is(mark, '!') && (name == "fields" || name == "columns") => {
                let listed = inner.rsplit(|token| is(token, ';')).next().expect("one part at least");
                // A comma between the parameters of a closure or a type begins no field.
                let heads = listed.split(|token| is(token, ',')).filter_map(|field| match field {
                    [TokenTree::Ident(head)] => Some(head.to_string()),
                    [TokenTree::Ident(head), mark, next, ..] if is(mark, ':') && !is(next, ':') => {
                        Some(head.to_string())
                    }
                    _ => None,
                });
                found[0].extend(heads);
            }
            [.., TokenTree::Ident(module), _, _, TokenTree::Ident(name)]
                if module == "cell" && ["code", "codes"].iter().any(|known| name == known) =>
            {
                if let Some(TokenTree::Literal(set)) = inner.first() {
                    found[1].insert(set.to_string().trim_matches('"').to_owned());
                }
            }
            _ => {}
        }
        collect_heads_and_code_sets(group.stream(), found);
    }
}

#[test]
fn every_head_and_every_set_of_codes_has_its_chinese() {
    fn collect_heads_and_sets_in_tree(path: &Path, found: &mut [Names; 2]) {
        if path.is_dir() {
            fs::read_dir(path)
                .expect("a folder")
                .for_each(|entry| collect_heads_and_sets_in_tree(&entry.expect("an entry").path(), found));
        } else if path.extension().is_some_and(|ending| ending == "rs") {
            collect_heads_and_code_sets(fs::read_to_string(path).expect("a source").parse().expect("Rust"), found);
        }
    }
    let mut found = Default::default();
    for name in ["admin", "cli", "client", "terminal"] {
        collect_heads_and_sets_in_tree(&workspace_root().join("crates").join(name).join("src"), &mut found);
    }
    let [heads, sets] = found;
    assert!(heads.len() > 300 && sets.len() > 40, "the sources are read wrongly: {} heads", heads.len());
    let heads = heads.iter().filter(|head| words::find_column_head(Lang::Zh, head).is_none());
    let sets = sets.iter().filter(|set| words::CodeSet::all_with_name(set).is_empty());
    assert_eq!(heads.chain(sets).collect::<Vec<_>>(), Vec::<&String>::new());
}
