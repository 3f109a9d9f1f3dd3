//! Loads the rows that earlier rules wrote. `README.md` says where they come from.

use std::{fs::File, io::Read as _, path::Path};

use flate2::read::GzDecoder;
use minicbor::bytes::ByteVec;
use strongroom_custody::base::rules::{CURRENT, VERSION};
use strongroom_types::rows::{Rows, TableId};

/// Table, key and value.
type Row = (u8, ByteVec, ByteVec);

/// Writes a file's rows and raises their version, as a migration does. No index is filled yet.
/// Returns what the file holds beside its rows.
pub(crate) fn load<T: for<'b> minicbor::Decode<'b, ()>>(name: &str, rows: &mut impl Rows) -> T {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/stored/{name}.cbor.gz"));
    let file = File::open(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()));
    let mut bytes = Vec::new();
    GzDecoder::new(file).read_to_end(&mut bytes).expect("inflates");
    let (stored, rest): (Vec<Row>, T) = minicbor::decode(&bytes).expect("decodes");
    for (table, key, value) in stored {
        rows.write(TableId(table), &key, value.into());
    }
    VERSION.write(rows, &(), &CURRENT);
    rest
}
