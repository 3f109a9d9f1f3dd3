//! A worker's view of its caller's file. Parsers go to and fro in small steps, and each request costs two switches of
//! process, so small reads are served from a few blocks.

use std::collections::VecDeque;
use std::io;

/// It divides the blocks of a browser's upload and the chunks of an item, so reading ahead fetches none of those in vain.
pub(super) const BLOCK_BYTES: usize = 16 << 10;
const BLOCKS_MAX: usize = 16;

pub(super) struct RemoteFile<F> {
    size_bytes: u64,
    /// Each with its offset, the newest first.
    blocks: VecDeque<(u64, Vec<u8>)>,
    /// Asks the caller for so many bytes from an offset.
    request: F,
}

impl<F: FnMut(u64, usize) -> io::Result<Vec<u8>>> RemoteFile<F> {
    pub(super) fn new(size_bytes: u64, first_block: Vec<u8>, request: F) -> Self {
        Self { size_bytes, blocks: [(0, first_block)].into(), request }
    }

    /// The bytes lie within the file.
    pub(super) fn read_at(&mut self, mut offset: u64, mut into: &mut [u8]) -> io::Result<()> {
        if into.len() > BLOCK_BYTES {
            into.copy_from_slice(&self.fetch(offset, into.len())?);
            return Ok(());
        }
        while !into.is_empty() {
            let within = offset % BLOCK_BYTES as u64;
            let block = self.block_at(offset - within)?;
            offset += io::Write::write(&mut into, &block[usize::try_from(within).map_err(io::Error::other)?..])? as u64;
        }
        Ok(())
    }

    fn block_at(&mut self, start: u64) -> io::Result<&[u8]> {
        if let Some(index) = self.blocks.iter().position(|(offset, _)| *offset == start) {
            return Ok(&self.blocks[index].1);
        }
        let count = usize::try_from(self.size_bytes - start).unwrap_or(BLOCK_BYTES).min(BLOCK_BYTES);
        let block = self.fetch(start, count)?;
        self.blocks.truncate(BLOCKS_MAX - 1);
        self.blocks.push_front((start, block));
        Ok(&self.blocks[0].1)
    }

    fn fetch(&mut self, offset: u64, count: usize) -> io::Result<Vec<u8>> {
        let bytes = (self.request)(offset, count)?;
        if bytes.len() == count { Ok(bytes) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_reads_across_blocks_fetch_each_block_once() {
        let bytes: Vec<u8> = (0..=250).cycle().take(2 * BLOCK_BYTES + 100).collect();
        let mut requests = Vec::new();
        let mut file = RemoteFile::new(bytes.len() as u64, bytes[..BLOCK_BYTES].to_vec(), |offset, count| {
            requests.push(count);
            Ok(bytes[usize::try_from(offset).unwrap()..][..count].to_vec())
        });
        for offset in [0, bytes.len() - 200, BLOCK_BYTES - 1, 7, bytes.len() - 201] {
            let mut read = [0; 200];
            file.read_at(offset as u64, &mut read).unwrap();
            assert_eq!(read, bytes[offset..][..200]);
        }
        assert_eq!(requests, [BLOCK_BYTES, 100]);
    }
}
