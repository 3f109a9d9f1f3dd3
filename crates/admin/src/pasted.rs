//! Lines that somebody can paste into a shell, whatever their paths hold.

/// A command of ours.
pub(crate) fn command_line<'a>(words: impl IntoIterator<Item = &'a str>) -> String {
    shlex::try_join(["strongroom"].into_iter().chain(words)).unwrap_or_default()
}

/// The line after which commands use this context file.
pub(crate) fn export_context_line(file: &str) -> String {
    format!("export STRONGROOM_CONTEXT={}", shlex::try_quote(file).unwrap_or_default())
}
