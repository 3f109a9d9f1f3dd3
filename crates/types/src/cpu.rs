//! Features of this processor that decide between libraries.

/// Whether AES-GCM is faster with `ring` than with aws-lc: on processors whose wide AES instructions come without AVX-512,
/// such as the third generation of AMD's EPYC. There ring has 5 to 7 GB/s and aws-lc 3; with AVX-512 aws-lc has 9 and ring 5.5
/// (`docs/dev/design/data-path.md`). Both give the same bytes.
#[must_use]
pub fn is_ring_faster_for_aes_gcm() -> bool {
    #[cfg(target_arch = "x86_64")]
    return std::arch::is_x86_feature_detected!("vaes")
        && std::arch::is_x86_feature_detected!("vpclmulqdq")
        && !std::arch::is_x86_feature_detected!("avx512f");
    #[cfg(not(target_arch = "x86_64"))]
    return false;
}

/// Whether the processor runs code that was compiled for Haswell, as the kernels of `reed-solomon-erasure` are. Other
/// architectures have kernels of their own.
#[must_use]
pub fn may_run_simd_erasure_kernels() -> bool {
    #[cfg(target_arch = "x86_64")]
    return std::arch::is_x86_feature_detected!("avx2") && std::arch::is_x86_feature_detected!("bmi2");
    #[cfg(not(target_arch = "x86_64"))]
    return true;
}
