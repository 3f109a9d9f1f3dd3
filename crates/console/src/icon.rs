//! Icons, from Lucide. `assets/lucide` has the files as the npm package `lucide-static` has them, with their licence.
//!
//! An icon is written into the page, so that it takes the colour of its text. It only adorns: words stand beside it.

use maud::{Html, Output, ToHtml, html};

macro_rules! icons {
    ($($variant:ident $name:literal)*) => {
        #[derive(Clone, Copy)]
        pub(crate) enum Icon {
            $($variant),*
        }

        impl Icon {
            const fn file(self) -> &'static str {
                match self {
                    $(Self::$variant => include_str!(concat!("../assets/lucide/", $name, ".svg"))),*
                }
            }
        }
    };
}

icons! {
    Activity "activity"
    Archive "archive"
    Camera "camera"
    ChartColumn "chart-column"
    ClipboardCheck "clipboard-check"
    FastForward "fast-forward"
    FilePenLine "file-pen-line"
    FileText "file-text"
    Film "film"
    FolderOpen "folder-open"
    Image "image"
    Inbox "inbox"
    KeyRound "key-round"
    Lock "lock"
    MapPin "map-pin"
    Maximize "maximize"
    Mic "mic"
    Pause "pause"
    Play "play"
    Rewind "rewind"
    ScrollText "scroll-text"
    Search "search"
    Signature "signature"
    Upload "upload"
    Users "users"
    Video "video"
    Volume2 "volume-2"
}

impl ToHtml for Icon {
    fn append_html_to(&self, output: &mut Output) {
        let shapes = self.file().lines().map(str::trim).filter(|line| line.ends_with("/>"));
        output.push(html! {
            svg.icon viewBox="0 0 24 24" aria-hidden="true" { @for shape in shapes { (Html::from_already_escaped_const(shape)) } }
        });
    }
}
