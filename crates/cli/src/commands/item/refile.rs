//! `strongroom item misfiled`, `item refile` and `item correct-camera`: footage under the wrong unit or camera.

use clap::Args;
use strongroom_client::{Client, Failure};
use strongroom_i18n::{cell, columns, fields};
use strongroom_proto::admin::ShowUnitRequest;
use strongroom_proto::catalog::{CorrectCameraRequest, ListMisfiledRequest, MisfiledItem, RefileItemsRequest};
use strongroom_proto::device::ShowDeviceRequest;
use strongroom_proto::request;
use strongroom_terminal::session::Globals;
use strongroom_terminal::shown;
use strongroom_types::{DeviceId, ItemId, UnitId, msg};

use crate::effect;

#[derive(Debug, Args)]
pub(crate) struct Misfiled {
    #[arg(long, default_value_t = 1000, value_name = "COUNT")]
    limit: usize,
}

#[derive(Debug, Args)]
pub(crate) struct Refile {
    #[arg(required = true, value_name = "ITEM")]
    items: Vec<ItemId>,
    #[arg(long, value_name = "UNIT")]
    to: UnitId,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

#[derive(Debug, Args)]
pub(crate) struct CorrectCamera {
    #[arg(required = true, value_name = "ITEM")]
    items: Vec<ItemId>,
    #[arg(long, value_name = "DEVICE")]
    to: DeviceId,
    #[arg(long, value_name = "TEXT")]
    reason: String,
}

impl Misfiled {
    pub(super) async fn print_items(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        let columns = columns![it: MisfiledItem;
            item: it.item_id, device: it.device_id, recorded_start: cell::time(it.recorded_start_unix_ms),
            unit: it.unit_id, belongs_to: it.to_unit_id, signed_by,
        ];
        shown::fetch_and_print_rows(globals, client, ListMisfiledRequest::default(), self.limit, &columns).await
    }
}

impl Refile {
    pub(super) async fn sign_and_submit(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        effect::fail_if_name_misspelt(client.ask(ShowUnitRequest { unit_id: self.to.to_string() }).await)?;
        let request =
            request!(RefileItemsRequest { to_unit_id: &self.to, item_ids: &self.items[..], reason: self.reason });
        let answer = effect::preview_and_call_signed(globals, client, request).await?;
        let state = if answer.refiled { msg!("refiling-done", unit = self.to) } else { msg!("refiling-waits") };
        globals.output().print_answer(&answer, fields![record: cell::record_from_wire(answer.record_seq), state])
    }
}

impl CorrectCamera {
    pub(super) async fn sign_and_submit(self, globals: &Globals, client: &Client) -> Result<(), Failure> {
        effect::fail_if_name_misspelt(client.ask(ShowDeviceRequest { device_id: self.to.to_string() }).await)?;
        let request =
            request!(CorrectCameraRequest { device_id: &self.to, item_ids: &self.items[..], reason: self.reason });
        let answer = effect::preview_and_call_signed(globals, client, request).await?;
        let state =
            if answer.corrected { msg!("camera-correction-done", device = self.to) } else { msg!("refiling-waits") };
        globals.output().print_answer(&answer, fields![record: cell::record_from_wire(answer.record_seq), state])
    }
}
