//! Follows the feed of events for a receiver, from a cursor in a file.

use std::fs::File;
use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_files::file;
use strongroom_proto::event::{Event, ListEventsRequest, ListEventsResponse};
use strongroom_terminal::output::Output;
use strongroom_types::{Message, msg};
use tokio::time::sleep;

const POLL_PERIOD: Duration = Duration::from_secs(1);
const PAUSE_MAX: Duration = Duration::from_secs(300);

/// Where in the feed a forwarder is, and when it ends.
#[derive(Debug, Args)]
pub(super) struct Place {
    #[arg(long, value_name = "FILE")]
    cursor: PathBuf,
    #[arg(long)]
    from_now: bool,
    #[arg(long)]
    once: bool,
}

pub(super) struct Feed<'a> {
    place: &'a Place,
    audit: bool,
    after: String,
    is_caught_up: bool,
    /// Two forwarders with one cursor would each send every event.
    _lock: File,
}

impl Place {
    /// With `audit`, every record is an event.
    pub(super) fn lock_cursor_and_open_feed(&self, audit: bool) -> Result<Feed<'_>, Failure> {
        let path = file::with_suffix(&self.cursor, ".lock");
        let lock = File::create(&path).map_err(Failure::file_error_mapper("write", &path))?;
        lock.try_lock().map_err(|_| Failure::failed(msg!("feed-forwarded-already", path = self.cursor.display())))?;
        let stored = file::read_and_sync(&self.cursor).map_err(Failure::file_error_mapper("read", &self.cursor))?;
        let after = stored.map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned()).unwrap_or_default();
        Ok(Feed { place: self, audit, after, is_caught_up: false, _lock: lock })
    }
}

impl Feed<'_> {
    /// The events after the stored cursor. It waits out an outage of the cluster, unless it runs once.
    pub(super) async fn await_next_events(
        &mut self,
        output: Output,
        client: &Client,
    ) -> Result<Option<ListEventsResponse>, Failure> {
        if self.is_caught_up && self.place.once {
            return Ok(None);
        }
        sleep(if self.is_caught_up { POLL_PERIOD } else { Duration::ZERO }).await;
        loop {
            let from_now = self.place.from_now && self.after.is_empty();
            let after = self.after.clone();
            match client.ask(ListEventsRequest { from_now, after, page_size: 0, audit: self.audit }).await {
                Err(error) if error.is_outage() && !self.place.once => {
                    output.warn(Failure::from(error).render(output.lang).trim_end());
                    sleep(POLL_PERIOD).await;
                }
                page => return Ok(Some(page.inspect(|page| self.is_caught_up = page.caught_up)?)),
            }
        }
    }

    /// Tries until the receiver accepts what begins with `first`, with pauses that double. No later event passes it.
    pub(super) async fn send_until_accepted(
        &self,
        output: Output,
        first: &Event,
        send: impl AsyncFn() -> Result<(), Message>,
    ) -> Result<(), Failure> {
        let mut pause = POLL_PERIOD;
        while let Err(why) = send().await {
            let failed = msg!("webhook-not-accepted", record = first.record_seq, why);
            if self.place.once {
                return Err(Failure::failed(failed));
            }
            output.warn(msg!("webhook-tried-again", failure = failed, pause));
            sleep(pause).await;
            pause = PAUSE_MAX.min(pause * 2);
        }
        Ok(())
    }

    /// Durably notes that the receiver has everything up to `cursor`.
    pub(super) fn store_cursor(&mut self, cursor: &str) -> Result<(), Failure> {
        if self.after != cursor {
            let path = &self.place.cursor;
            file::replace_atomically(path, format!("{cursor}\n").as_bytes())
                .map_err(Failure::file_error_mapper("write", path))?;
            cursor.clone_into(&mut self.after);
        }
        Ok(())
    }
}
