//! The descriptors of the API, loaded package by package. Most commands print one kind of message, and loading all
//! packages was a large part of their time.

use std::sync::{LazyLock, Mutex, PoisonError};

use bytes::Bytes;
use prost::{Message, Name};
use prost_reflect::{DescriptorPool, MessageDescriptor};

static FILES: LazyLock<Vec<File>> = LazyLock::new(|| {
    let set = EncodedSet::decode(Bytes::from_static(strongroom_proto::DESCRIPTORS)).expect("the build wrote them");
    let file = |encoded: Bytes| File { head: Head::decode(encoded.clone()).expect("the build wrote it"), encoded };
    set.files.into_iter().map(file).collect()
});

static LOADED: LazyLock<Mutex<DescriptorPool>> = LazyLock::new(Mutex::default);

pub(super) fn message_descriptor<M: Name>() -> MessageDescriptor {
    let name = M::full_name();
    let mut pool = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(descriptor) = pool.get_message_by_name(&name) {
        return descriptor;
    }
    for file in FILES.iter().filter(|file| file.head.package == M::PACKAGE) {
        file.load_into(&mut pool);
    }
    pool.get_message_by_name(&name).expect("every message is described")
}

struct File {
    head: Head,
    encoded: Bytes,
}

impl File {
    /// A pool takes a file only after its imports.
    fn load_into(&self, pool: &mut DescriptorPool) {
        if pool.get_file_by_name(&self.head.name).is_some() {
            return;
        }
        for import in FILES.iter().filter(|file| self.head.imports.contains(&file.head.name)) {
            import.load_into(pool);
        }
        pool.decode_file_descriptor_proto(self.encoded.clone()).expect("the build compiled it");
    }
}

/// A `FileDescriptorSet` whose files stay encoded.
#[derive(Message)]
struct EncodedSet {
    #[prost(bytes = "bytes", repeated, tag = "1")]
    files: Vec<Bytes>,
}

/// The first fields of a `FileDescriptorProto`.
#[derive(Message)]
struct Head {
    #[prost(string, tag = "1")]
    name: String,
    #[prost(string, tag = "2")]
    package: String,
    #[prost(string, repeated, tag = "3")]
    imports: Vec<String>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_file_loads_alone_with_its_imports_and_no_others() {
        let all = DescriptorPool::decode(strongroom_proto::DESCRIPTORS).expect("the build wrote them");
        assert_eq!(FILES.len(), all.files().len());
        for file in FILES.iter() {
            let mut pool = DescriptorPool::new();
            file.load_into(&mut pool);
            let described = |pool: &DescriptorPool| {
                pool.get_file_by_name(&file.head.name).map(|loaded| loaded.file_descriptor_proto().clone())
            };
            assert_eq!(described(&pool), described(&all), "{}", file.head.name);
            assert!(pool.files().len() < FILES.len() / 2, "{}", file.head.name);
        }
    }
}
