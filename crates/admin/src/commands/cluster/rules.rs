//! `strongroom cluster rules`: the rules version, and the indexes that an upgrade has left to fill.

use strongroom_client::{Client, Failure};
use strongroom_i18n::table::Page;
use strongroom_i18n::{fields, json, upgrade};
use strongroom_proto::cluster::ShowStatusResponse;
use strongroom_terminal::session::Globals;

pub(super) async fn show_rules(globals: &Globals, client: &Client) -> Result<(), Failure> {
    let status = client.show_status().await?;
    let mut json = json::message_to_json(&status.upgrade.clone().unwrap_or_default());
    json["rules_version"] = status.rules_version.into();
    globals.output().print_json_or_text(&json, |page| {
        page.write_fields(fields![status; rules_version]);
        print_upgrade_progress(page, &status);
    })
}

pub(super) fn print_upgrade_progress(page: &mut Page, status: &ShowStatusResponse) {
    if let Some(remark) = upgrade::describe_filling(status) {
        page.write_message(remark);
    }
    page.write_table_if_any(upgrade::incomplete_indexes(status), &upgrade::index_progress_columns());
}
