//! PDF, made by the program Typst (`docs/dev/design/applications.md`).
//!
//! A template runs in a process of its own, with a time limit and without our environment. It can read one new folder,
//! which holds the templates and the form as `form.json`. Nothing of a form is ever put into a template's text.

use std::{
    env, fs, io,
    os::unix::fs::{PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process::Stdio,
    time::Duration,
};

use strongroom_host::programs;
use tokio::process::Command;

use crate::{Form, FormError};

/// Our templates, by file name. A form is set by the one that has its name, or else by `form.typ`.
pub const TEMPLATES: [(&str, &str); 4] = [
    ("parts.typ", include_str!("../templates/parts.typ")),
    ("form.typ", include_str!("../templates/form.typ")),
    ("transfer-letter.typ", include_str!("../templates/transfer-letter.typ")),
    ("disc-label.typ", include_str!("../templates/disc-label.typ")),
];

/// Where `scripts/bootstrap.sh` installs it, under the home folder.
const INSTALLED: &str = ".cache/strongroom/typst-0.15.1/bin/typst";
const FONTS: [&str; 2] = ["NotoSerifCJK-Regular.ttc", "NotoSerifCJK-Bold.ttc"];
/// For names in Uyghur, Kazakh, Tibetan, Mongolian and Yi. Without them, such letters print as their numbers.
const OTHER_FONTS: [&str; 4] = [
    "NotoNaskhArabic-Regular.ttf",
    "NotoSerifTibetan-Regular.ttf",
    "NotoSansMongolian-Regular.ttf",
    "NotoSansYi-Regular.ttf",
];
/// Where distributions put them, under `/usr/share/fonts`.
const FONT_FOLDERS: [&str; 7] = [
    "opentype/noto",
    "truetype/noto",
    "google-noto",
    "noto",
    "google-noto-cjk",
    "google-noto-serif-cjk-fonts",
    "noto-cjk",
];
const TIMEOUT: Duration = Duration::from_secs(120);
/// So much of the typesetter's complaint is told.
const COMPLAINT_CHARS_MAX: usize = 2000;

/// The typesetter with its fonts and templates.
#[derive(Clone, Debug)]
pub struct Printer {
    typst: PathBuf,
    /// Fonts of the system, and the agency's own templates, fonts and pictures.
    files: Vec<PathBuf>,
    pub(crate) patience: Duration,
}

impl Printer {
    #[must_use]
    pub fn typst_path(&self) -> &Path {
        &self.typst
    }

    /// Looks for everything that a PDF needs. Files in `templates`, or else in the folder that `STRONGROOM_TEMPLATES` names,
    /// replace ours.
    pub fn find(templates: Option<&Path>) -> Result<Self, FormError> {
        let variable = |name| env::var_os(name).filter(|value| !value.is_empty()).map(PathBuf::from);
        let mut places = Vec::from_iter(variable("STRONGROOM_TYPST"));
        if places.is_empty() {
            places.extend(variable("HOME").map(|home| home.join(INSTALLED)));
            places.extend(programs::find("typst"));
        }
        let typst = places.into_iter().find(|path| path.is_file()).ok_or(FormError::NoTypst)?;
        let typst = std::path::absolute(&typst).map_err(file_error_mapper(&typst))?;

        let mut files = match templates.map(Path::to_owned).or_else(|| variable("STRONGROOM_TEMPLATES")) {
            Some(folder) => list_plain_files(&folder).map_err(file_error_mapper(&folder))?,
            None => Vec::new(),
        };
        let installed = |font| {
            let system = FONT_FOLDERS.map(|folder| Path::new("/usr/share/fonts").join(folder));
            let folders = [programs::bundled_folder().join("fonts")].into_iter().chain(system);
            folders.map(|folder| folder.join(font)).find(|path| path.is_file())
        };
        files.extend(FONTS.into_iter().filter_map(installed));
        let is_font = |path: &PathBuf| {
            path.extension()
                .is_some_and(|ending| ["ttc", "ttf", "otf"].iter().any(|font| ending.eq_ignore_ascii_case(font)))
        };
        if !files.iter().any(is_font) {
            return Err(FormError::NoFont);
        }
        files.extend(OTHER_FONTS.into_iter().filter_map(installed));
        Ok(Self { typst, files, patience: TIMEOUT })
    }

    /// The form as PDF, CSV and JSON, each with its file name.
    pub async fn render_files(&self, form: &Form) -> Result<Vec<(String, Vec<u8>)>, FormError> {
        let files = [("pdf", self.render_pdf(form).await?), ("csv", form.to_csv()), ("json", form.to_json())];
        Ok(files.map(|(ending, bytes)| (form.file_name(ending), bytes)).into())
    }

    /// The form as PDF, with its fonts embedded.
    pub async fn render_pdf(&self, form: &Form) -> Result<Vec<u8>, FormError> {
        let root = self.prepare_template_folder(form).map_err(file_error_mapper(&env::temp_dir()))?;
        let own = format!("{}.typ", form.kind.name());
        let mut command = Command::new(&self.typst);
        command
            .current_dir(root.path())
            .env_clear()
            // Typst would download a package that a template imports. Nobody answers at this port.
            .env("https_proxy", "http://127.0.0.1:0")
            .args(["compile", "--root=.", "--package-path=.", "--package-cache-path=.", "--font-path=."])
            .args(["--ignore-system-fonts", "--creation-timestamp=0", "--no-pdf-tags", "--jobs=1"])
            .args(["--diagnostic-format=short", "--format=pdf"])
            .args([if root.path().join(&own).exists() { own.as_str() } else { "form.typ" }, "-"])
            .stdin(Stdio::null())
            .kill_on_drop(true);
        let ended = tokio::time::timeout(self.patience, command.output()).await;
        let ended =
            ended.map_err(|_| FormError::TooSlow(self.patience.as_secs()))?.map_err(file_error_mapper(&self.typst))?;
        if ended.status.success() && ended.stdout.starts_with(b"%PDF") {
            return Ok(ended.stdout);
        }
        let complaint: String =
            String::from_utf8_lossy(&ended.stderr).trim().chars().take(COMPLAINT_CHARS_MAX).collect();
        Err(FormError::Template(format!("{complaint} ({})", ended.status)))
    }

    /// All that the template can read. Of two files with one name, the first counts.
    fn prepare_template_folder(&self, form: &Form) -> io::Result<tempfile::TempDir> {
        let root = tempfile::Builder::new().permissions(fs::Permissions::from_mode(0o700)).tempdir()?;
        let free =
            |name: &Path| Some(root.path().join(name.file_name()?)).filter(|path| !path.is_symlink() && !path.exists());
        fs::write(root.path().join("form.json"), form.to_json())?;
        for file in &self.files {
            match free(file) {
                // Typst starts at no link. Fonts are too large to copy.
                Some(path) if path.extension().is_some_and(|ending| ending == "typ") => {
                    fs::copy(file, path).map(drop)?
                }
                Some(path) => symlink(file, path)?,
                None => {}
            }
        }
        for (name, text) in TEMPLATES {
            free(Path::new(name)).map_or(Ok(()), |path| fs::write(path, text))?;
        }
        Ok(root)
    }
}

/// Plain files only: a link could lead a template to a key.
fn list_plain_files(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(std::path::absolute(folder)?)? {
        let entry = entry?;
        files.extend(entry.file_type()?.is_file().then(|| entry.path()));
    }
    Ok(files)
}

fn file_error_mapper(path: &Path) -> impl FnOnce(io::Error) -> FormError {
    move |source| FormError::File { path: path.to_owned(), source }
}
