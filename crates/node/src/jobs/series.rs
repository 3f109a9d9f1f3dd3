//! Has the batches of executed and withdrawn series taken, one at a time, while this node leads.

use std::{sync::Arc, time::Duration};

use strongroom_custody::{
    Actor, Command,
    disposal::series::{BUSY_SERIES, CarryOutSeries},
};
use strongroom_engine::Catalog;
use strongroom_types::ErrorKind;
use tokio::time::{Instant, sleep};

use crate::node::Node;

const INTERVAL: Duration = Duration::from_secs(1);
/// Each refusal is a record, and a clock that is not trusted takes a while to mend.
const AFTER_REFUSAL: Duration = Duration::from_secs(600);
/// A batch holds up every other command, and its erasure follows. So it is followed by a pause of so many times its length.
const PAUSE_TIMES: u32 = 3;

pub(super) async fn run(node: Arc<Node>) {
    loop {
        let busy = BUSY_SERIES.scan(&*node.metastore.view().rows(), &(), None, 1).unwrap_or_default();
        let Some((_, series)) = busy.into_iter().next().filter(|_| node.leads()) else {
            sleep(INTERVAL).await;
            continue;
        };
        let (command, began) =
            (Box::new(CarryOutSeries { series, disks: Vec::new(), replicas: Vec::new() }), Instant::now());
        let pause = match node.catalog.submit(Actor::Node(node.id), Command::from(command).into(), None).await {
            Ok(_) => began.elapsed() * PAUSE_TIMES,
            Err(refusal) if refusal.reason.kind() == ErrorKind::TryAgain => INTERVAL,
            Err(refusal) => {
                tracing::warn!(%series, error = %refusal, "the next batch of a disposal waits");
                node.timing.of(AFTER_REFUSAL)
            }
        };
        sleep(pause).await;
    }
}
