//! Any bytes as a register. A changed byte of a real workbook mostly fails in its container, so an input may also be the
//! parts of a ZIP file or the records of an XLS, which are packed here.

#![no_main]

// These modules alone, so that the client and its network need not be compiled.
extern crate self as strongroom_i18n;

#[path = "../../i18n/src"]
#[allow(dead_code, reason = "the parsers only decode text")]
mod i18n {
    pub mod text_file;
    pub mod units;
}
#[path = "../src"]
#[allow(dead_code, unused_imports, reason = "only the import reads what the parsers return")]
mod import {
    pub(crate) mod sheet;
}
#[path = "../../../tests/fuzz/limit.rs"]
mod limit;

use std::io::{self, Cursor, Write as _};

use i18n::{text_file, units};
use import::sheet::{self, Limits};

/// Before the name of each part, which ends with its line. The seeds have the same bytes.
const PART_MARK: &[u8] = b"\n@part ";
const FIRST_RECORD: &[u8] = b"\x09\x08";

libfuzzer_sys::fuzz_target!(init: allow_panics_of_libraries(), |input: &[u8]| {
    let packed = if input.starts_with(PART_MARK) {
        pack_zip(input)
    } else if input.starts_with(FIRST_RECORD) {
        pack_xls(input)
    } else {
        Ok(input.to_vec())
    };
    if let Ok(file) = packed {
        let _ = limit::within_a_second(|| sheet::for_each_row(&file, Limits::REGISTER, &mut |_, _, _| {}));
    }
});

/// A library's panic refuses the file as damaged, and we cannot mend it. Cargo gives our own files relative paths.
fn allow_panics_of_libraries() {
    let report_and_abort = std::panic::take_hook();
    std::panic::set_hook(Box::new(move |panic| {
        if panic.location().is_none_or(|place| !place.file().starts_with('/')) {
            report_and_abort(panic);
        }
    }));
}

fn pack_zip(input: &[u8]) -> io::Result<Vec<u8>> {
    let stored = zip::write::SimpleFileOptions::default().compression_method(zip::CompressionMethod::Stored);
    let mut zip = zip::ZipWriter::new(Cursor::new(Vec::new()));
    let starts: Vec<_> = memchr::memmem::find_iter(input, PART_MARK).chain([input.len()]).collect();
    for [start, end] in starts.array_windows() {
        let mut lines = input[start + PART_MARK.len()..*end].splitn(2, |byte| *byte == b'\n');
        zip.start_file(String::from_utf8_lossy(lines.next().unwrap_or_default()), stored)?;
        zip.write_all(lines.next().unwrap_or_default())?;
    }
    Ok(zip.finish()?.into_inner())
}

fn pack_xls(records: &[u8]) -> io::Result<Vec<u8>> {
    let mut file = cfb::CompoundFile::create_with_version(cfb::Version::V3, Cursor::new(Vec::new()))?;
    file.create_stream("Workbook")?.write_all(records)?;
    Ok(file.into_inner().into_inner())
}
