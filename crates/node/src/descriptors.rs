//! The description of the API's messages and services.

use std::sync::LazyLock;

use prost_reflect::DescriptorPool;
use strongroom_proto::COMMENTED_DESCRIPTORS;

pub(crate) static DESCRIPTORS: LazyLock<DescriptorPool> =
    LazyLock::new(|| DescriptorPool::decode(COMMENTED_DESCRIPTORS).expect("the build wrote them"));
