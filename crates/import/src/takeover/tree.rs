//! The files of an old store, now and at earlier runs, found by the paths of its index. Those were often written on
//! Windows, so backslashes count as slashes, and case counts only where it tells two files apart.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};

use strongroom_client::Failure;
use strongroom_files::file_name;
use strongroom_types::{Message, msg};

use super::spelling;

const FILES_MAX: usize = 4 << 20;
/// So many folders at a link's end are compared with those of a file.
const LINK_DEPTH_MAX: usize = 32;
/// Folders of the file system itself, which only its administrator may read.
const SYSTEM_FOLDERS: [&str; 3] = ["lost+found", "System Volume Information", "$RECYCLE.BIN"];

pub(super) struct Tree {
    pub(super) root: PathBuf,
    /// In the order of their paths.
    pub(super) files: Vec<File>,
    /// By the digests of their spellings. None where several files have one.
    found: HashMap<u128, Option<usize>>,
}

pub(super) struct File {
    /// Below the root.
    pub(super) path: Box<Path>,
    pub(super) kind: Kind,
    pub(super) is_in_index: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    /// With its size in bytes.
    Plain(u64),
    /// Or a device. It is listed, and never followed.
    Link,
    /// One that cannot be read.
    SystemFolder,
    EmptyFolder,
    /// A plain file that an earlier run saw.
    Gone,
}

/// The file of a row.
pub(super) struct Found {
    pub(super) position: usize,
    /// Its name, where the disk shows that garbled.
    pub(super) name: Option<String>,
}

#[derive(Clone, Copy)]
enum By {
    Path,
    SmallPath,
    Name,
    GarbledPath,
    GarbledName,
}

impl Tree {
    /// `seen` are the files of earlier runs. A folder that cannot be read fails it all, or its files would be reported
    /// as missing.
    pub(super) fn read(root: &Path, index: &Path, seen: Vec<Box<Path>>) -> Result<Self, Failure> {
        let root = root.canonicalize().map_err(unreadable_error_mapper(root))?;
        let mut files = list_files(&root)?;
        files.extend(seen.into_iter().map(|path| File { path, kind: Kind::Gone, is_in_index: false }));
        // The sort is stable, so what is there now comes first, and stays.
        files.sort_by(|one, other| one.path.as_os_str().cmp(other.path.as_os_str()));
        files.dedup_by(|later, first| later.path == first.path);
        check_file_count(files.len())?;
        let index = index.canonicalize().ok();
        let index = index.as_ref().and_then(|index| index.strip_prefix(&root).ok());
        files.retain(|file| Some(&*file.path) != index);
        let mut found = HashMap::new();
        for (position, file) in files.iter().enumerate().filter(|(_, file)| file.kind != Kind::EmptyFolder) {
            let shown = file_name::display_path(&file.path);
            let garbled = spelling::disk_spellings(&file.path);
            let garbled = garbled.iter().flat_map(|path| [(By::GarbledPath, path), (By::GarbledName, path)]);
            for (by, path) in [By::Path, By::SmallPath, By::Name].map(|by| (by, &shown)).into_iter().chain(garbled) {
                let only = found.entry(lookup_key(by, file.kind == Kind::Gone, path)).or_insert(Some(position));
                *only = only.filter(|only| *only == position);
            }
        }
        Ok(Self { root, files, found })
    }

    /// The file that a path names, which may be gone. A bare name may lie in any folder.
    pub(super) fn find_file(&self, said: &str, prefix: &str) -> Result<Option<Found>, Message> {
        let paths = spelling::index_spellings(said, prefix);
        for (path, is_gone) in paths.iter().flat_map(|path| [(path, false), (path, true)]) {
            let is_bare = !said.contains(['/', '\\']) && !path.contains('/');
            let ways: &[By] =
                if is_bare { &[By::Name, By::GarbledName] } else { &[By::Path, By::SmallPath, By::GarbledPath] };
            if let Some(only) = ways.iter().find_map(|by| self.found.get(&lookup_key(*by, is_gone, path))) {
                let position = only.ok_or_else(|| msg!("takeover-file-ambiguous"))?;
                let shown = spelling::fold_case(&file_name::display_name(&self.files[position].path).0);
                let name =
                    Some(file_name_of(path)).filter(|name| spelling::fold_case(name) != shown).map(str::to_owned);
                return Ok(Some(Found { position, name }));
            }
        }
        Ok(None)
    }

    /// The shortest beginning of a path without which it names a file.
    pub(super) fn guess_prefix(&self, said: &str) -> Option<String> {
        let mut prefixes = said.match_indices(['/', '\\']).map(|(at, _)| &said[..at]);
        prefixes.find(|prefix| !matches!(self.find_file(said, prefix), Ok(None))).map(str::to_owned)
    }

    /// Whether a link that finds nothing means another file than this one. It may instead lack its prefix, or be a web
    /// address, which says nothing of folders.
    pub(super) fn hyperlink_means_other_file(&self, link: &str, prefix: &str, file: &Found) -> bool {
        if spelling::index_spellings(link, prefix) != spelling::index_spellings(link, "") {
            return true;
        }
        let finds_it =
            |at: usize| matches!(self.find_file(link, &link[..at]), Ok(Some(it)) if it.position == file.position);
        let is_of_web = link.starts_with("http") || link.contains('?') || !file_name_of(link).contains('.');
        !is_of_web && !link.rmatch_indices(['/', '\\']).take(LINK_DEPTH_MAX).any(|(at, _)| finds_it(at))
    }

    /// Whether a table in the form of `fstab` mounts something at an empty folder, or further down in one.
    pub(super) fn has_empty_mount_point(&self, table: &[u8]) -> bool {
        let table = String::from_utf8_lossy(table);
        let lines = table.lines().filter(|line| !line.trim_start().starts_with('#'));
        let points = lines.filter_map(|line| line.split_ascii_whitespace().nth(1)).filter(|it| it.starts_with('/'));
        let points = points.map(|point| PathBuf::from(point.replace("\\040", " ")));
        let points: Vec<_> = points.map(|point| point.canonicalize().unwrap_or(point)).collect();
        let mut empty = self.files.iter().filter(|file| file.kind == Kind::EmptyFolder);
        empty.any(|folder| points.iter().any(|point| point.starts_with(self.root.join(&folder.path))))
    }

    /// The files that the next run must see again.
    pub(super) fn files_expected_next_run(&self) -> impl Iterator<Item = &Path> {
        self.files.iter().filter(|file| matches!(file.kind, Kind::Plain(_) | Kind::Gone)).map(|file| &*file.path)
    }

    pub(super) fn file_size_bytes(&self, position: Option<usize>) -> u64 {
        if let Some(Kind::Plain(size_bytes)) = position.map(|at| self.files[at].kind) { size_bytes } else { 0 }
    }
}

impl Kind {
    pub(super) fn problem(self) -> Option<Message> {
        match self {
            Self::Plain(_) => None,
            Self::Link => Some(msg!("takeover-file-not-plain")),
            Self::SystemFolder => Some(msg!("takeover-folder-of-system")),
            Self::EmptyFolder => Some(msg!("takeover-folder-empty")),
            Self::Gone => Some(msg!("takeover-file-gone")),
        }
    }
}

fn list_files(root: &Path) -> Result<Vec<File>, Failure> {
    let mut files = Vec::new();
    let mut folders = vec![root.to_owned()];
    let file = |path: &Path, kind| {
        let within = match path.strip_prefix(root) {
            Ok(within) if path != root => within,
            _ => Path::new("."),
        };
        File { path: within.into(), kind, is_in_index: false }
    };
    while let Some(folder) = folders.pop() {
        let own = file(&folder, Kind::EmptyFolder);
        let before = files.len() + folders.len();
        let is_of_system =
            own.path.iter().any(|part| SYSTEM_FOLDERS.iter().any(|name| part.eq_ignore_ascii_case(name)));
        let entries = match fs::read_dir(&folder) {
            Err(_) if is_of_system => {
                files.push(File { kind: Kind::SystemFolder, ..own });
                continue;
            }
            entries => entries.map_err(unreadable_error_mapper(&folder))?,
        };
        for entry in entries {
            let entry = entry.map_err(unreadable_error_mapper(&folder))?;
            let path = entry.path();
            match entry.metadata() {
                Ok(metadata) if metadata.is_dir() => folders.push(path),
                Ok(metadata) if metadata.is_file() => files.push(file(&path, Kind::Plain(metadata.len()))),
                Ok(_) => files.push(file(&path, Kind::Link)),
                // It was just deleted, or a share lists a name that its character set cannot open.
                Err(error) if error.kind() == std::io::ErrorKind::NotFound => files.push(file(&path, Kind::Gone)),
                Err(error) => return Err(unreadable_error_mapper(&path)(error)),
            }
            check_file_count(files.len() + folders.len())?;
        }
        if files.len() + folders.len() == before && !is_of_system {
            files.push(own);
        }
    }
    Ok(files)
}

fn check_file_count(count: usize) -> Result<(), Failure> {
    if count > FILES_MAX { Err(Failure::failed(msg!("takeover-too-many-files", max = FILES_MAX))) } else { Ok(()) }
}

fn unreadable_error_mapper(path: &Path) -> impl FnOnce(std::io::Error) -> Failure {
    move |error| Failure::file_error_mapper("read", path)(error).or_hint(msg!("hint-takeover-mount"))
}

fn file_name_of(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}

fn lookup_key(by: By, is_gone: bool, path: &str) -> u128 {
    let text = match by {
        By::Path => path.to_owned(),
        By::SmallPath | By::GarbledPath => spelling::fold_case(path),
        By::Name | By::GarbledName => spelling::fold_case(file_name_of(path)),
    };
    let digest = blake3::Hasher::new().update(&[by as u8, is_gone.into()]).update(text.as_bytes()).finalize();
    u128::from_le_bytes(*digest.as_bytes().first_chunk().expect("a digest has 32 bytes"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_finds_its_own_file_or_none() {
        let root = tempfile::tempdir().expect("a folder");
        for path in
            ["2022/a.MP4", "2022/b.mp4", "2023/b.mp4", "2023/C.mp4", "2023/c.mp4"].map(|path| root.path().join(path))
        {
            fs::create_dir_all(path.parent().expect("a folder")).and_then(|()| fs::write(&path, "x")).expect("writes");
        }
        std::os::unix::fs::symlink("/etc/hostname", root.path().join("link.mp4")).expect("links");
        let tree = Tree::read(root.path(), Path::new("none"), Vec::new()).expect("reads");
        let claim = |said, prefix| match tree.find_file(said, prefix).map(|it| it.map(|it| &tree.files[it.position])) {
            Ok(None) => "missing".to_owned(),
            Ok(Some(file)) if file.kind.problem().is_none() => file.path.display().to_string(),
            Ok(Some(_)) | Err(_) => "bad".to_owned(),
        };
        assert_eq!(
            [claim("d:\\Video\\2022\\A.mp4", "D:\\video\\"), claim("a.mp4", ""), claim("./2022/a.MP4", "")],
            ["2022/a.MP4"; 3]
        );
        let file = tree.find_file("a.mp4", "").expect("one file").expect("is there");
        for (link, prefix, is_other) in [
            ("D:/video/gone/a.mp4", "D:/video", true),
            ("D:/video/gone/a.mp4", "", true),
            ("D:/video/2022/a.mp4", "", false),
            ("http://old.example/play?id=7", "D:/video", false),
        ] {
            assert_eq!(tree.hyperlink_means_other_file(link, prefix, &file), is_other, "{link}");
        }
        assert_eq!(claim("2023/c.mp4", ""), "2023/c.mp4");
        assert_eq!([claim("b.mp4", ""), claim("2023/c.MP4", ""), claim("link.mp4", "")], ["bad"; 3]);
        assert_eq!(
            [claim("2021/a.MP4", ""), claim("../2022/a.MP4", ""), claim("D:\\video\\2022\\a.MP4", "")],
            ["missing"; 3]
        );
        assert_eq!(tree.guess_prefix("D:\\video\\2022\\a.mp4").as_deref(), Some("D:\\video"));
    }

    #[test]
    fn an_empty_folder_is_a_share_if_the_machine_is_meant_to_mount_one_there() {
        let root = tempfile::tempdir().expect("a folder");
        ["old share", "full/empty"].iter().for_each(|name| fs::create_dir_all(root.path().join(name)).expect("makes"));
        let tree = Tree::read(root.path(), Path::new("none"), Vec::new()).expect("reads");
        let is_share = |start: &str, point: &str| {
            let table = format!("/dev/a / ext4\n{start}//nas/video\t{}/{point} cifs ro 0 0\n", root.path().display());
            tree.has_empty_mount_point(table.as_bytes())
        };
        assert_eq!([is_share("", "old\\040share"), is_share("", "full/empty/")], [true; 2]);
        assert_eq!([is_share("#", "full/empty"), is_share("", "full"), is_share("", "old")], [false; 3]);
    }

    #[test]
    fn an_address_or_another_encoding_finds_the_file_but_the_very_name_comes_first() {
        use std::os::unix::ffi::OsStrExt as _;
        let spellings: [(&[u8], &str, Option<&str>); 12] = [
            (b"a b", "file:///D:/video/%61%20b", None),
            (b"a b", "\"D:\\video\\a b\"", None),
            (b"a b", "a+b", None),
            (b"a%20b", "a%20b", None),
            ("执法".as_bytes(), "%E6%89%A7%E6%B3%95", None),
            ("执法".as_bytes(), "%D6%B4%B7%A8", None),
            ("lu\u{308}".as_bytes(), "D:\\video\\LÜ", None),
            (b"\xcd\xbc\xc6\xac", "图片", Some("图片")),
            (b"\xb0\xf5\xaa\x6b", "執法", Some("執法")),
            ("Ö´·¨1".as_bytes(), "执法1", Some("执法1")),
            ("╓┤╖¿2".as_bytes(), "D:/video/执法2", Some("执法2")),
            (b"#U6267#U6cd53", "执法3", Some("执法3")),
        ];
        let root = tempfile::tempdir().expect("a folder");
        for (name, ..) in spellings {
            fs::write(root.path().join(std::ffi::OsStr::from_bytes(name)), "x").expect("writes");
        }
        let tree = Tree::read(root.path(), Path::new("none"), Vec::new()).expect("reads");
        for (name, said, meant) in spellings {
            let found = tree.find_file(said, "D:\\video").expect("one file").expect(said);
            assert_eq!((tree.files[found.position].path.as_os_str().as_bytes(), found.name.as_deref()), (name, meant));
        }
        let address = "http://old.example/media/%61%20b?token=1";
        assert_eq!(tree.guess_prefix(address).as_deref(), Some("http://old.example/media"));
    }
}
