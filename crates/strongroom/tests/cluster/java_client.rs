//! The Java library against real nodes: HTTP, JSON and the published formats are enough for others.

use crate::python_client;

#[test]
fn the_java_library_does_its_jobs() {
    python_client::test_jobs("java");
}

#[test]
fn the_java_library_docks_under_faults() {
    python_client::test_under_faults("java");
}
