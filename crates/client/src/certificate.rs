//! Asks for the whole certificate of a disposal or a removal, which may not fit one answer.

use bytes::Bytes;
use strongroom_proto::{disposal::FetchCertificateRequest, rpc::Call, secret::FetchRemovalCertificateRequest};

use crate::{Client, ClientError};

/// The node gives less, as much as fits.
const PART_BYTES: u32 = u32::MAX;

impl Client {
    /// The file of a closed batch.
    pub async fn fetch_disposal_certificate(&self, batch: &str) -> Result<Vec<u8>, ClientError> {
        self.fetch_all_parts(
            |part_token| FetchCertificateRequest { disposal_id: batch.to_owned(), part_bytes: PART_BYTES, part_token },
            |part| (part.certificate, part.next_part_token),
        )
        .await
    }

    /// The file of a closed removal.
    pub async fn fetch_removal_certificate(&self, removal: &str) -> Result<Vec<u8>, ClientError> {
        self.fetch_all_parts(
            |part_token| FetchRemovalCertificateRequest {
                removal_id: removal.to_owned(),
                part_bytes: PART_BYTES,
                part_token,
            },
            |part| (part.certificate, part.next_part_token),
        )
        .await
    }

    async fn fetch_all_parts<Q: Call>(
        &self,
        request: impl Fn(Bytes) -> Q,
        part: impl Fn(Q::Answer) -> (Bytes, Bytes),
    ) -> Result<Vec<u8>, ClientError> {
        let mut file = Vec::new();
        let mut token = Bytes::new();
        loop {
            let (bytes, next) = part(Box::pin(self.ask(request(token))).await?);
            file.extend_from_slice(&bytes);
            if next.is_empty() {
                return Ok(file);
            }
            token = next;
        }
    }
}
