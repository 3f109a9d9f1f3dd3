//! The repository as text: every file that people write, with its path from the root.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, ensure};

/// Folders below the root that hold what people write.
const FOLDERS: [&str; 15] = [
    ".cargo", ".ci", ".config", "benches", "clients", "crates", "deploy", "docs", "fuzz", "locales", "profiles",
    "proto", "scripts", "tests", "xtask",
];

/// Files that tools write for one checkout.
const UNTRACKED: [&str; 2] = [".git", ".cargo/local.toml"];

/// A text file.
#[derive(Clone, Debug)]
pub struct SourceFile {
    /// From the root, with forward slashes.
    pub path: String,
    /// All of it.
    pub text: String,
}

impl SourceFile {
    /// A file made up for a test.
    #[must_use]
    pub fn new(path: &str, text: &str) -> Self {
        Self { path: path.to_owned(), text: text.to_owned() }
    }

    /// The path's last part.
    #[must_use]
    pub fn file_name(&self) -> &str {
        self.path.rsplit('/').next().unwrap_or(&self.path)
    }
}

/// Everything the checks look at.
#[derive(Debug)]
pub struct Repository {
    /// All text files, by path.
    pub files: Vec<SourceFile>,
    /// The paths of all files, also of those that are not text.
    pub paths: Vec<String>,
    /// What `cargo metadata` says of the workspace's own packages.
    pub metadata: serde_json::Value,
}

impl Repository {
    /// The repository that this program was built from.
    ///
    /// # Errors
    /// Where a file cannot be read or `cargo metadata` fails.
    pub fn load_own_checkout() -> Result<Self> {
        let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().context("xtask lies in the repository")?;
        let mut paths = files_in_folder(root)?;
        for folder in FOLDERS {
            collect_files_recursively(&root.join(folder), &mut paths)?;
        }
        paths.retain(|path| !UNTRACKED.iter().any(|untracked| path.ends_with(untracked)));
        paths.sort();
        let mut files = Vec::new();
        let mut names = Vec::new();
        for path in paths {
            let name = path.strip_prefix(root).context("below the root")?.to_string_lossy().replace('\\', "/");
            let bytes = fs::read(&path).with_context(|| format!("could not read {}", path.display()))?;
            // What is not text (an image in the documentation) is none of ours.
            if let Ok(text) = String::from_utf8(bytes) {
                files.push(SourceFile { path: name.clone(), text });
            }
            names.push(name);
        }
        Ok(Self { files, paths: names, metadata: run_cargo_metadata(root)? })
    }
}

fn files_in_folder(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    for entry in fs::read_dir(folder).with_context(|| format!("could not list {}", folder.display()))? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            files.push(entry.path());
        }
    }
    Ok(files)
}

fn collect_files_recursively(folder: &Path, paths: &mut Vec<PathBuf>) -> Result<()> {
    if !folder.is_dir() {
        return Ok(());
    }
    paths.extend(files_in_folder(folder)?);
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() && entry.file_name() != "target" {
            collect_files_recursively(&entry.path(), paths)?;
        }
    }
    Ok(())
}

fn run_cargo_metadata(root: &Path) -> Result<serde_json::Value> {
    let cargo = std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into());
    let output = Command::new(cargo)
        .args(["metadata", "--no-deps", "--format-version", "1", "--offline"])
        .current_dir(root)
        .output()
        .context("could not run cargo metadata")?;
    ensure!(output.status.success(), "cargo metadata failed: {}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).context("could not read the answer of cargo metadata")
}
