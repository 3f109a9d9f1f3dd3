//! Chooses the packages for a machine, from an offline bundle or a single file, and installs them with the machine's own tool.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::{Path, PathBuf};

use sha2::{Digest as _, Sha256};
use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_types::msg;

use super::host::Host;
use super::release::Release;

const CHECKSUMS: &str = "SHA256SUMS";
const PROGRAM: &str = "strongroom";
const TOOLS: &str = "strongroom-tools";

/// Sets `kind` and `own`, and prints them as the end of the names of this machine's packages. A system may have the other
/// kind's tool too, but only one of them has installed itself.
pub(super) const SYSTEM: &str = r#"if dpkg-query --show dpkg > /dev/null 2>&1; then kind=deb own=$(dpkg --print-architecture) mark=_
else kind=rpm own=$(uname -m) mark=.; fi
echo "system $mark$own.$kind"; if [ -e /usr/lib/strongroom/tools ]; then echo has-tools; fi
"#;
/// After [`SYSTEM`], with a package as its input.
const RECEIVE: &str = r#"folder=$(mktemp -d -p /var/tmp); trap 'rm -r "$folder"' EXIT; chmod 755 "$folder"
package=$folder/strongroom.$kind; cat > "$package"
"#;
/// Prints no version for a file that this machine could not install. Packages of 0.1.0 lack the field, so their program is asked.
const READ: &str = r#"if [ $kind = rpm ]; then
    rpm --checksig --nosignature "$package" > /dev/null || exit 0
    named=$(rpm -qp --nosignature --queryformat '%{NAME} %{ARCH}' "$package")
    version=$(rpm -qp --nosignature --queryformat '%{DISTRIBUTION}' "$package")
else
    dpkg-deb --fsys-tarfile "$package" > /dev/null || exit 0
    named=$(dpkg-deb --show --showformat '${Package} ${Architecture}' "$package")
    version=$(dpkg-deb --field "$package" Strongroom-Version)
fi
[ "$named" = "strongroom $own" ] || exit 0
[ -n "$version" ] || version=$(dpkg-deb --extract "$package" "$folder/files" && "$folder/files/usr/bin/strongroom" --version)
echo "version $version""#;
/// After [`RECEIVE`]. Sets `program` to the package's program, which is not installed.
const UNPACK: &str = r#"if [ $kind = rpm ]; then rpm2archive - < "$package" | tar -xz -C "$folder"
else dpkg-deb --extract "$package" "$folder"; fi; program=$folder/usr/bin/strongroom
"#;
const INSTALL: &str = r#"if [ $kind = rpm ]; then sudo -n rpm --upgrade --replacepkgs --replacefiles --oldpackage "$package"
else sudo -n apt-get install --yes --quiet --reinstall --allow-downgrades --no-install-recommends "$package"; fi < /dev/null"#;

/// What the operator has named. Each file is read and checked once.
pub(super) struct Source<'a> {
    path: &'a Path,
    digests: BTreeMap<PathBuf, blake3::Hash>,
    releases: BTreeMap<String, Release>,
}

/// What one machine gets.
pub(super) struct Packages {
    /// The program is last, so that a failure before it leaves the old one.
    files: Vec<PathBuf>,
    /// Tells these files from any others.
    pub(super) digest: String,
    pub(super) release: Release,
}

impl<'a> Source<'a> {
    pub(super) const fn at(path: &'a Path) -> Self {
        Self { path, digests: BTreeMap::new(), releases: BTreeMap::new() }
    }

    /// For a machine that has `said` what [`SYSTEM`] prints. Of a bundle, a console gets the tools too, and so does a machine
    /// that has them. Fails for a file that is damaged, is for another system, or is of another release than those before.
    pub(super) fn choose_for_system(&mut self, host: &Host, said: &str, is_console: bool) -> Result<Packages, Failure> {
        let system = said.lines().find_map(|line| line.strip_prefix("system ")).unwrap_or_default();
        let mut files = Vec::new();
        if self.path.is_dir() {
            let wants_tools = is_console || said.lines().any(|line| line == "has-tools");
            for name in wants_tools.then_some(TOOLS).into_iter().chain([PROGRAM]) {
                files.push(self.find_verified_package(host, name, system)?);
            }
        } else {
            self.hash_and_verify_file(self.path, None)?;
            files.push(self.path.to_owned());
        }
        let program = files.last().expect("the program is among them");
        if !self.releases.contains_key(system) {
            // A machine reads it, because this one may lack the tool.
            let release = Release::parse_version_output(&host.run_script(
                &[SYSTEM, RECEIVE, READ].concat(),
                &[],
                Some(program),
            )?);
            let release = release.filter(|release| self.releases.values().all(|other| other == release));
            let unusable = || {
                Failure::failed(msg!("upgrade-package-unusable", path = program.display(), machine = host.name()))
                    .or_hint(msg!("hint-upgrade-copy-package"))
            };
            self.releases.insert(system.to_owned(), release.ok_or_else(unusable)?);
        }
        let digest = files.iter().map(|file| self.digests[file].to_string()).collect();
        Ok(Packages { files, digest, release: self.releases[system].clone() })
    }

    /// The one file of a bundle that holds this package for this system.
    fn find_verified_package(&mut self, host: &Host, package: &str, system: &str) -> Result<PathBuf, Failure> {
        let list = self.path.join(CHECKSUMS);
        let text = text_file::read(&list).map_err(Failure::file_error_mapper("read", &list))?;
        let is_wanted = |name: &str| {
            let version = name.strip_prefix(package).and_then(|rest| rest.strip_prefix(['-', '_']));
            version.is_some_and(|it| it.starts_with(|letter: char| letter.is_ascii_digit()) && it.ends_with(system))
        };
        let lines = text.lines().filter_map(|line| line.trim_end().split_once("  "));
        let found: Vec<_> = lines.filter(|(_, name)| is_wanted(name) && self.path.join(name).exists()).collect();
        let [(sha256, name)] = found[..] else {
            let name = format!("{package}*{system}");
            let message = msg!("bundle-package-missing", path = self.path.display(), name, machine = host.name());
            return Err(Failure::failed(message).or_hint(msg!("hint-copy-bundle")));
        };
        let file = self.path.join(name);
        self.hash_and_verify_file(&file, Some(sha256)).map(|()| file)
    }

    fn hash_and_verify_file(&mut self, file: &Path, listed: Option<&str>) -> Result<(), Failure> {
        if self.digests.contains_key(file) {
            return Ok(());
        }
        let mut blake3 = blake3::Hasher::new();
        let mut sha256 = Sha256::new();
        let hashed = File::open(file).map(BufReader::new).and_then(|mut reader| {
            while let piece @ [_, ..] = reader.fill_buf()? {
                blake3.update(piece);
                sha256.update(piece);
                let count = piece.len();
                reader.consume(count);
            }
            Ok(())
        });
        hashed.map_err(Failure::file_error_mapper("read", file))?;
        if listed.is_some_and(|listed| listed != hex::encode(sha256.finalize())) {
            let message = msg!("bundle-package-damaged", path = file.display());
            return Err(Failure::failed(message).or_hint(msg!("hint-copy-bundle")));
        }
        self.digests.insert(file.to_owned(), blake3.finalize());
        Ok(())
    }
}

impl Packages {
    /// Restarts nothing.
    pub(super) fn install(&self, host: &Host) -> Result<(), Failure> {
        let script = [SYSTEM, RECEIVE, INSTALL].concat();
        self.files.iter().try_for_each(|file| host.run_script(&script, &[], Some(file)).map(drop))
    }

    /// Runs a script that finds the package's program at `$program`. Installs nothing.
    pub(super) fn run_program(&self, host: &Host, script: &str) -> Result<String, Failure> {
        let script = ["{ ", SYSTEM, "} > /dev/null\n", RECEIVE, UNPACK, script].concat();
        host.run_script(&script, &[], self.files.last().map(PathBuf::as_path))
    }

    pub(super) fn drop_program_package(&mut self) {
        self.files.pop();
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.files.iter().map(|file| file.file_name().unwrap_or_default().to_string_lossy().into_owned()).collect()
    }
}
