//! The Java library against real nodes: HTTP, JSON and the published formats are enough for others.

use crate::python_client;

#[test]
fn the_java_library_does_its_jobs_and_passes_the_table_of_faults() {
    python_client::build_and_test_client("java");
}
