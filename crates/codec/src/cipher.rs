//! AES-256-GCM over whole chunks, by the library that is faster on this processor.

use std::{ffi::c_int, ptr};

use aws_lc_rs::aead as aws;
use aws_lc_sys as sys;
use bytes::Bytes;
use ring::aead as ring;
use strongroom_types::cpu;

/// An expanded key, which wipes itself.
#[allow(clippy::large_enum_variant, reason = "it lives on the stack, for one chunk")]
pub(crate) enum Cipher {
    Aws(aws::LessSafeKey),
    Ring(ring::LessSafeKey),
}

/// Bytes that were not sealed with this key, nonce and associated data.
pub(crate) struct NotAuthentic;

impl Cipher {
    /// With the faster library.
    pub(crate) fn new(secret: &[u8; 32]) -> Self {
        if cpu::is_ring_faster_for_aes_gcm() { Self::with_ring(secret) } else { Self::with_aws_lc(secret) }
    }

    fn with_aws_lc(secret: &[u8; 32]) -> Self {
        let key = aws::UnboundKey::new(&aws::AES_256_GCM, secret).expect("32 bytes are an AES-256 key");
        Self::Aws(aws::LessSafeKey::new(key))
    }

    fn with_ring(secret: &[u8; 32]) -> Self {
        let key = ring::UnboundKey::new(&ring::AES_256_GCM, secret).expect("32 bytes are an AES-256 key");
        Self::Ring(ring::LessSafeKey::new(key))
    }

    /// Encrypts in place and gives the tag. A nonce is never used twice with a key.
    pub(crate) fn encrypt_in_place(&self, nonce: [u8; 12], data: &[u8; 32], bytes: &mut [u8]) -> [u8; 16] {
        let sealed = "a chunk is far below what GCM takes";
        let aad = data;
        let tag = match self {
            Self::Aws(key) => key
                .seal_in_place_separate_tag(aws::Nonce::assume_unique_for_key(nonce), aws::Aad::from(aad), bytes)
                .expect(sealed)
                .as_ref()
                .try_into(),
            Self::Ring(key) => key
                .seal_in_place_separate_tag(ring::Nonce::assume_unique_for_key(nonce), ring::Aad::from(aad), bytes)
                .expect(sealed)
                .as_ref()
                .try_into(),
        };
        tag.expect("AES-256-GCM gives tags of 16 bytes")
    }

    /// Decrypts in place.
    pub(crate) fn decrypt_in_place(
        &self,
        nonce: [u8; 12],
        data: &[u8; 32],
        tag: [u8; 16],
        bytes: &mut [u8],
    ) -> Result<(), NotAuthentic> {
        let opened = match self {
            Self::Aws(key) => {
                let nonce = aws::Nonce::assume_unique_for_key(nonce);
                key.open_in_place_separate_tag(nonce, aws::Aad::from(data), &tag, bytes).is_ok()
            }
            Self::Ring(key) => {
                let nonce = ring::Nonce::assume_unique_for_key(nonce);
                key.open_in_place_separate_tag(nonce, ring::Aad::from(data), tag.into(), bytes, 0..).is_ok()
            }
        };
        if opened { Ok(()) } else { Err(NotAuthentic) }
    }
}

/// Decrypts consecutive pieces into one new buffer.
pub(crate) fn decrypt_pieces(
    secret: &[u8; 32],
    nonce: [u8; 12],
    data: &[u8; 32],
    tag: [u8; 16],
    pieces: &[Bytes],
) -> Result<Vec<u8>, NotAuthentic> {
    if !cpu::is_ring_faster_for_aes_gcm() {
        return decrypt_pieces_streaming(secret, nonce, data, tag, pieces);
    }
    // ring decrypts only in place.
    let mut bytes = pieces.concat();
    Cipher::with_ring(secret).decrypt_in_place(nonce, data, tag, &mut bytes).map(|()| bytes)
}

#[allow(unsafe_code)] // aws-lc-rs takes a ciphertext only in one piece
fn decrypt_pieces_streaming(
    secret: &[u8; 32],
    nonce: [u8; 12],
    data: &[u8; 32],
    mut tag: [u8; 16],
    pieces: &[Bytes],
) -> Result<Vec<u8>, NotAuthentic> {
    let plain_bytes = pieces.iter().map(Bytes::len).sum();
    let mut plain = Vec::<u8>::with_capacity(plain_bytes);
    aws_lc_rs::init();
    // SAFETY: the context lives from `new` to `free`, which wipes its key, and keeps no pointer. Key, nonce and tag have
    // GCM's sizes. GCM writes as many bytes as it reads, and none for associated data or at the end. So `end` stays
    // within the capacity, and all of it is written before `set_len`.
    unsafe {
        let context = sys::EVP_CIPHER_CTX_new();
        let mut end = plain.as_mut_ptr();
        assert!(!context.is_null(), "out of memory");
        let update = |to: *mut u8, from: &[u8]| {
            let length = c_int::try_from(from.len()).expect("a chunk is small");
            let mut done = 0;
            sys::EVP_DecryptUpdate(context, to, &raw mut done, from.as_ptr(), length) == 1 && done == length
        };
        let gcm = sys::EVP_aes_256_gcm();
        let mut is_good = sys::EVP_DecryptInit_ex(context, gcm, ptr::null_mut(), secret.as_ptr(), nonce.as_ptr()) == 1
            && sys::EVP_CIPHER_CTX_ctrl(context, sys::EVP_CTRL_GCM_SET_TAG, 16, tag.as_mut_ptr().cast()) == 1
            && update(ptr::null_mut(), data);
        for piece in pieces.iter().filter(|piece| !piece.is_empty()) {
            is_good = is_good && update(end, piece);
            end = end.add(piece.len());
        }
        is_good = is_good && sys::EVP_DecryptFinal_ex(context, end, &mut 0) == 1;
        sys::EVP_CIPHER_CTX_free(context);
        if !is_good {
            return Err(NotAuthentic);
        }
        plain.set_len(plain_bytes);
    }
    Ok(plain)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_open_wherever_they_are_cut_and_only_if_all_is_authentic() {
        let secret = [5; 32];
        let nonce = [6; 12];
        let data = [7; 32];
        let plain: Vec<u8> = (0..251).cycle().take(7001).collect();
        let mut sealed = plain.clone();
        let tag = Cipher::with_ring(&secret).encrypt_in_place(nonce, &data, &mut sealed);
        for (open, size) in [decrypt_pieces, decrypt_pieces_streaming]
            .iter()
            .flat_map(|open| [1, 15, 16, 1751, 7001].map(|n| (open, n)))
        {
            let cut =
                |all: &[u8]| all.chunks(size).map(Bytes::copy_from_slice).chain([Bytes::new()]).collect::<Vec<_>>();
            assert_eq!(open(&secret, nonce, &data, tag, &cut(&sealed)).ok().as_ref(), Some(&plain));
            let mut spoilt = sealed.clone();
            let mut other_tag = tag;
            spoilt[size - 1] ^= 1;
            other_tag[15] ^= 1;
            assert!(open(&secret, nonce, &data, tag, &cut(&spoilt)).is_err());
            assert!(open(&secret, nonce, &data, tag, &cut(&sealed[..7000])).is_err());
            assert!(open(&secret, nonce, &data, other_tag, &cut(&sealed)).is_err());
            assert!(open(&secret, nonce, &[8; 32], tag, &cut(&sealed)).is_err());
        }
    }

    #[test]
    fn what_either_library_seals_the_other_opens() {
        let secret = [5; 32];
        let nonce = [6; 12];
        let data = [7; 32];
        let plain: Vec<u8> = (0..70_001_u32).map(|n| u8::try_from(n % 251).expect("small")).collect();
        let aws = Cipher::with_aws_lc(&secret);
        let ring = Cipher::with_ring(&secret);
        for (one, other) in [(&aws, &ring), (&ring, &aws)] {
            let mut bytes = plain.clone();
            let tag = one.encrypt_in_place(nonce, &data, &mut bytes);
            assert_ne!(bytes, plain);
            let mut spoilt = bytes.clone();
            spoilt[70_000] ^= 1;
            assert!(other.decrypt_in_place(nonce, &data, tag, &mut spoilt).is_err());
            assert!(other.decrypt_in_place(nonce, &[8; 32], tag, &mut bytes.clone()).is_err());
            assert!(other.decrypt_in_place(nonce, &data, tag, &mut bytes).is_ok());
            assert_eq!(bytes, plain);
        }
    }
}
