//! Proposes a disposal of any size: what one batch does not hold becomes a series.

use std::time::Duration;

use strongroom_proto::disposal::{
    Disposal, DueItems, PlanDisposalRequest, PlannedItem, ProposeDisposalRequest, ProposedItem,
};
use strongroom_proto::request;
use strongroom_types::{Joint, Refusal, limits, msg};
use tokio::time::{Instant, sleep};

use crate::{Client, ClientError};

/// Every other command waits while a batch is proposed or executed, so those of a series are small. They are larger where
/// the series would have no room left for more.
const SERIES_BATCH_ITEMS: usize = 250;
/// A call that took longer has waited for something else.
const PAUSE_MAX: Duration = Duration::from_secs(5);

impl Client {
    /// Every item of the selection whose retention has ended, with what the rules say to its disposal. `found` is told their number so far.
    pub async fn fetch_due_items(
        &self,
        due: DueItems,
        found: impl Fn(usize) + Send,
    ) -> Result<Vec<PlannedItem>, ClientError> {
        let page_size = u32::try_from(limits::DISPOSAL_ITEMS_MAX).expect("small");
        let mut planned = Vec::new();
        let mut request = request!(PlanDisposalRequest { due, page_size });
        loop {
            let page = self.ask(request.clone()).await?;
            planned.extend(page.items);
            found(planned.len());
            if page.next_page_token.is_empty() {
                return Ok(planned);
            }
            request.page_token = page.next_page_token;
        }
    }

    /// Proposes the items of `asked`, in as many calls as they need. `proposed` is told their number so far. A refusal
    /// names the series of the batches before it.
    pub async fn propose_disposal(
        &self,
        asked: ProposeDisposalRequest,
        proposed: impl Fn(usize) + Send,
    ) -> Result<Disposal, ClientError> {
        const BATCH: usize = limits::DISPOSAL_ITEMS_MAX;
        let count = asked.items.len();
        let max = BATCH * limits::SERIES_BATCHES_MAX;
        if count > max {
            return Err(ClientError::Refused(Refusal::invalid(msg!("batch-item-count-invalid", max, count))));
        }
        if count <= BATCH {
            return Ok(self.ask(asked).await?.disposal.unwrap_or_default());
        }
        let mut series = Disposal { disposal_id: asked.series_id, ..Disposal::default() };
        let mut done = 0;
        let mut took = Duration::ZERO;
        while done < count {
            let items = &asked.items[done..][..next_batch_size(count - done, series.batch_count as usize)];
            // Other commands get half of the time.
            sleep(took.min(PAUSE_MAX)).await;
            let size = items.len();
            let items = items.to_vec();
            let basis = asked.basis.clone();
            let series_id = series.disposal_id.clone();
            let request =
                request!(ProposeDisposalRequest { items, basis, opens_series: series_id.is_empty(), series_id });
            let began = Instant::now();
            series = match self.ask(request).await {
                Err(ClientError::Refused(refusal)) if done > 0 => {
                    let remedy = Joint::Space
                        .join([refusal.remedy.clone(), msg!("hint-series-add-rest", series = series.disposal_id)]);
                    return Err(ClientError::Refused(Refusal { remedy, ..refusal }));
                }
                answer => answer?.disposal.unwrap_or_default(),
            };
            took = began.elapsed();
            done += size;
            proposed(done);
        }
        Ok(series)
    }
}

/// How many of the items that are left go into the next batch of a series that has so many batches.
fn next_batch_size(left: usize, batch_count: usize) -> usize {
    let room = limits::SERIES_BATCHES_MAX.saturating_sub(batch_count);
    left.div_ceil((room / 2).max(1)).clamp(SERIES_BATCH_ITEMS, limits::DISPOSAL_ITEMS_MAX).min(left)
}

/// The planned items that may go. Fails if there is none.
pub fn disposable_items(planned: &[PlannedItem]) -> Result<Vec<ProposedItem>, ClientError> {
    let free = planned.iter().filter(|one| one.verdict.as_ref().is_some_and(|verdict| verdict.reason.is_empty()));
    let items: Vec<_> = free.map(|one| ProposedItem { item_id: one.item_id.clone(), basis: String::new() }).collect();
    if items.is_empty() { Err(ClientError::Refused(Refusal::invalid(msg!("disposal-nothing-due")))) } else { Ok(items) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_series_takes_all_that_its_batches_can_hold_and_small_batches_while_it_has_room() {
        for (items, before) in [(100_000, 0), (2_000_000, 0), (1_500_000, 0), (250_000, 1250), (250_000, 1750)] {
            let mut left = items;
            let mut batch_count = before;
            while left > 0 {
                left -= next_batch_size(left, batch_count);
                batch_count += 1;
            }
            assert!(batch_count <= limits::SERIES_BATCHES_MAX, "{items} after {before} took {batch_count}");
        }
        assert_eq!(next_batch_size(100_000, 0), SERIES_BATCH_ITEMS);
    }
}
