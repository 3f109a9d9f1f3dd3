//! 移交涉密载体: what may be a state secret leaves for a classified carrier. Its bytes never pass a console: they are handed
//! over, and signed for, with the command line at the machine that has the carrier.

use maud::{Html, html};
use strongroom_i18n::fields;
use strongroom_net::pki;
use strongroom_profile::act::Act;
use strongroom_proto::request;
use strongroom_proto::secret::{
    ApproveRemovalRequest, CloseRemovalRequest, DestroyCopyRequest, ExecuteRemovalRequest, ListRemovalsRequest,
    ProposeRemovalRequest, Removal, RemovalForm, RemovalStep, ShowRemovalRequest, ShowRemovalResponse, ToldCopy,
    WithdrawRemovalRequest,
};
use strongroom_types::states::RemovalStage;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, link_by_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Actions, Facts, Tone, cells};
use crate::reply::{Answer, Page, Reply, Stop};
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, time};

routes! {
    Page "/removals" [DisposalList] list;
    Form "/removals/new" [SecretPropose] propose;
    Page "/removals/{id}" [DisposalShow] show;
    Form "/removals/{id}/approve" [SecretApprove] (with_object_param "id") approve;
    Form "/removals/{id}/withdraw" [SecretWithdraw] (with_object_param "id") withdraw;
    Form "/removals/{id}/execute" [SecretExecute] (with_object_param "id") execute;
    Form "/removals/{id}/copy" [SecretCopy] (with_object_param "id", with_number_param "copy") record_copy_destroyed;
    Form "/removals/{id}/sign" [DisposalSign] (with_object_param "id") sign_as_supervisor;
    Page "/removals/{id}/certificate" [DisposalShow] download_certificate;
}

async fn list(v: &PageRequest) -> Answer {
    let (removals, next) = v.fetch_list_page(ListRemovalsRequest::default()).await?;
    let rows = removals.into_iter().map(|one| {
        let form = one.form.clone().unwrap_or_default();
        cells![
            link_by_id(v, "removals", &one.removal_id),
            two_line_cell_html(&form.organ, &form.carrier),
            one.item_count,
            signer_if_taken_html(v, one.proposal.as_ref()).unwrap_or_default(),
            matter::state_tag(v, "state", &one.state),
            describe_first_missing_step(v, &one).unwrap_or_default(),
        ]
    });
    let table = table_with_translated_heads(v, "removal-heads")
        .right_align_columns(&[2])
        .with_rows(rows)
        .with_page_links(v, &next);
    Page::new(v.translate("removal-removals-to-classified-carrier"))
        .with_actions(parts::main_button(v, "/removals/new", v.translate("removal-propose")))
        .into_answer(html! {
            (matter::tab_links_html(v, super::disposal::TABS))
            .box { (table.into_html(v.translate("removal-none"))) }
        })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = fetch_removal(v).await?;
    let one = shown.removal.clone().unwrap_or_default();
    let signatures =
        html! { @for signed in &one.signatures { (signer_if_taken_html(v, Some(signed)).unwrap_or_default()) } };
    let steps = Steps::default()
        .add_step(v.translate("ui-proposed"), signer_if_taken_html(v, one.proposal.as_ref()), "")
        .add_step(
            v.translate("removal-secrecy-office"),
            signer_if_taken_html(v, one.approvals.first()),
            &v.role_display_name("secrecy"),
        )
        .add_step(
            v.translate("ui-head-approves"),
            signer_if_taken_html(v, one.approvals.get(1)),
            &v.role_display_name("head"),
        )
        .add_step(v.translate("removal-signed-for"), signer_if_taken_html(v, one.signed.as_ref()), &one.executor)
        .add_step(v.translate("ui-executed"), signer_if_taken_html(v, one.execution.as_ref()), &one.executor)
        .add_step(
            v.translate("ui-attested"),
            (one.state() == Some(RemovalStage::Closed)).then_some(signatures),
            v.translate("ui-two-supervisors"),
        )
        .end_if_withdrawn(v, &one.withdrawn_by, &one.withdrawn_reason);
    let copies = shown.copies.iter().map(|copy| {
        let state = match (signer_if_taken_html(v, copy.ticked.as_ref()), copy.copy) {
            (Some(ticked), _) => html! { (copy.note) (ticked) },
            (None, Some(number)) if one.state() == Some(RemovalStage::Executed) => parts::secondary_button(
                v,
                &format!("{}/copy?copy={number}", removal_page_address(v)),
                v.translate("removal-tick-off"),
            ),
            (None, _) => html! {},
        };
        cells![v.translate_code("copy.place", &copy.place), copy.keeper, state]
    });
    let copies = table_with_translated_heads(v, "removal-copy-heads")
        .with_rows(copies.chain(shown.holders.iter().map(|part| {
            let address = crate::url::with_query("/holders/copies", &[("holder", &part.holder_id)]);
            cells![
                parts::link_if_allowed(v, &address, &part.holder_id),
                v.translate("removal-it-erases-by-itself"),
                matter::code_in_words(v, "holder.state", &part.state)
            ]
        })))
        .into_html(v.translate("removal-no-copy-is-known"));
    Page::new(t!(v, "removal-removal", removal = one.removal_id))
        .with_breadcrumb("/removals", v.translate("ui-removals"))
        .with_html_beside_title(matter::state_tag(v, "state", &one.state))
        .with_actions(action_buttons_html(v, &one))
        .into_answer(html! {
            (steps.into_html(v))
            @if one.state() == Some(RemovalStage::Approved) { (parts::callout(Tone::Blue, html! {
                (v.translate("removal-execute-help"))
                code { "strongroom secret hand-over " (one.removal_id) }
            })) } @else if let Some(next) = describe_first_missing_step(v, &one) {
                (parts::callout(Tone::Blue, t!(v, "removal-missing-next", next)))
            }
            .split {
                .stack { (parts::section_html(v.translate("ui-items"), item_table_html(v, &shown))) (parts::section_html(v.translate("removal-copies"), copies)) }
                .box { (summary_facts(v, &shown)) }
            }
        })
}

/// The first thing that it waits for.
fn describe_first_missing_step(v: &PageRequest, one: &Removal) -> Option<String> {
    match (one.state(), one.copies_open, one.disks_pending + one.replicas_pending) {
        (Some(RemovalStage::Executed), count @ 1.., _) => Some(t!(v, "removal-copies-to-destroy-count", count)),
        (Some(RemovalStage::Executed), 0, 1..) => Some(v.translate("removal-erasure-on-every-node").to_owned()),
        _ => v.render_wire_messages(&one.missing, &one.missing_typed).into_iter().next(),
    }
}

fn action_buttons_html(v: &PageRequest, one: &Removal) -> Html {
    let to = |verb: &str| format!("{}/{verb}", removal_page_address(v));
    let is = |stages: &[RemovalStage]| one.state().is_some_and(|stage| stages.contains(&stage));
    let unsigned = one.supervisors.iter().filter(|name| one.signatures.iter().all(|step| step.principal != **name));
    let awaited: Vec<_> =
        unsigned.chain(is(&[RemovalStage::Approved, RemovalStage::Signed]).then_some(&one.executor)).cloned().collect();
    let actions = Actions::new(v)
        .add_if(is(&[RemovalStage::Proposed, RemovalStage::SecrecyApproved]), |it| {
            it.with_signing_button(&to("approve"), v.translate("removal-approve"))
        })
        .add_if(is(&[RemovalStage::Signed]), |it| {
            it.with_signing_button(&to("execute"), v.translate("removal-execute"))
        })
        .add_if(is(&[RemovalStage::Executed]), |it| it.with_signing_button(&to("sign"), v.translate("ui-attest")))
        .add_if(one.execution.is_none() && !is(&[RemovalStage::Withdrawn]), |it| {
            it.with_secondary_button(&to("withdraw"), v.translate("ui-withdraw"))
        })
        // The certificate is for those who are shown the form.
        .add_if(is(&[RemovalStage::Closed]) && one.form.is_some(), |it| {
            it.with_primary_button(&to("certificate"), v.translate("removal-download-certificate"))
        });
    super::replacement::add_replace_buttons(v, actions, &one.removal_id, &awaited).into_html()
}

async fn propose(v: &PageRequest) -> Answer {
    let title = v.translate("removal-propose-title");
    let items = pick::require_picked_items(v, title).await?;
    let executors = pick::people_choices(v, Act::SecretExecute.roles(), "", &[&v.me.name]).await?;
    Form::new(title, "/removals")
        .with_introduction(parts::item_cards(v, &items))
        .with_introduction(parts::callout(Tone::Amber, v.translate("removal-no-secrets")))
        .with_field(Field::text("organ", v.translate("removal-receiving-organ")))
        .with_field(Field::text("receiver", v.translate("removal-receiver")))
        .with_field(
            Field::text_area("key", v.translate("removal-receiver-public-key"))
                .with_hint(v.translate("removal-receiver-key-help")),
        )
        .with_field(Field::text("carrier", v.translate("removal-number-of-carrier")))
        .with_field(Field::dropdown("executor", v.translate("removal-executor"), executors))
        .with_field(Field::text_area("basis", v.translate("ui-basis")))
        .with_field(
            Field::text_area("copies", v.translate("removal-copies-outside-cluster"))
                .optional()
                .with_hint(v.translate("removal-copies-help")),
        )
        .show_until_filled(v)?;
    let key = pki::parse_public_key(v.param("key").as_bytes())
        .map_err(|_| v.invalid_input_error(v.translate("removal-receiver-key-invalid")))?;
    let mut copies = Vec::new();
    for line in v.param("copies").lines().filter(|line| !line.trim().is_empty()) {
        let unnamed = || v.invalid_input_error(t!(v, "removal-copy-line-incomplete", line));
        let (place, keeper) = line.rsplit_once(['=', '＝']).ok_or_else(unnamed)?;
        copies.push(ToldCopy { place: place.trim().to_owned(), keeper: keeper.trim().to_owned() });
    }
    let form = Some(RemovalForm {
        organ: v.param_line("organ"),
        receiver: v.param_line("receiver"),
        receiver_key: key.to_vec().into(),
        carrier: v.param_line("carrier"),
        basis: v.param_line("basis"),
    });
    let request = request!(ProposeRemovalRequest {
        item_ids: v.parse_item_ids()?,
        form,
        executor: v.param_line("executor"),
        copies
    });
    let removal = v.call_cluster(request).await?.removal.unwrap_or_default();
    v.redirect_with_done_notice(&address_by_kind_and_id("removals", &removal.removal_id))
}

async fn approve(v: &PageRequest) -> Answer {
    let shown = fetch_removal(v).await?;
    let about = html! { (summary_facts(v, &shown)) (item_table_html(v, &shown)) };
    let request = ApproveRemovalRequest { removal_id: v.param_line("id"), ..Default::default() };
    Signing::new(t!(v, "removal-approve-removal-id", id = v.param("id")), removal_page_address(v))
        .with_context(about)
        .submit_and_redirect(v, request)
        .await
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(t!(v, "ui-withdraw-id", id = v.param("id")), removal_page_address(v))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request =
        WithdrawRemovalRequest { removal_id: v.param_line("id"), reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, &removal_page_address(v)).await
}

async fn execute(v: &PageRequest) -> Answer {
    let shown = fetch_removal(v).await?;
    let about = html! { (summary_facts(v, &shown)) (item_table_html(v, &shown)) };
    let one = shown.removal.unwrap_or_default();
    let title = t!(v, "removal-execute-removal-id", id = v.param("id"));
    let form = Form::new(&title, removal_page_address(v)).with_introduction(&about);
    let supervisors = super::disposal::require_supervisors_form(v, form, &one.units).await?;
    let request = ExecuteRemovalRequest { removal_id: v.param_line("id"), supervisors, ..Default::default() };
    Signing::new(title, removal_page_address(v)).with_context(about).submit_and_redirect(v, request).await
}

async fn record_copy_destroyed(v: &PageRequest) -> Answer {
    let copies = fetch_removal(v).await?.copies;
    let open = copies
        .iter()
        .filter(|copy| copy.ticked.is_none())
        .filter_map(|copy| Some((copy.copy?.to_string(), v.translate_code("copy.place", &copy.place))))
        .collect();
    Form::new(v.translate("removal-tick-copy-off"), removal_page_address(v))
        .with_field(Field::dropdown("copy", v.translate("removal-copy"), open))
        .with_field(pick::time_field_preset_to_now(v, "at", v.translate("removal-destroyed-at")))
        .with_field(Field::text_area("note", v.translate("removal-how")))
        .show_until_filled(v)?;
    let copy = v.parse_param("copy")?;
    let destroyed_unix_ms = v.parse_instant("at")?;
    let request = DestroyCopyRequest {
        removal_id: v.param_line("id"),
        copy,
        destroyed_unix_ms,
        note: v.param_line("note"),
        ..Default::default()
    };
    v.call_and_redirect(request, &removal_page_address(v)).await
}

async fn sign_as_supervisor(v: &PageRequest) -> Answer {
    let request = CloseRemovalRequest { removal_id: v.param_line("id"), ..Default::default() };
    Signing::new(t!(v, "removal-attest-removal-id", id = v.param("id")), removal_page_address(v))
        .submit_and_redirect(v, request)
        .await
}

async fn download_certificate(v: &PageRequest) -> Answer {
    let file = v.client.fetch_removal_certificate(v.param("id")).await?;
    Ok(Reply::download(&format!("{}.certificate", v.param("id")), "application/octet-stream", file))
}

fn summary_facts(v: &PageRequest, shown: &ShowRemovalResponse) -> Facts {
    let one = shown.removal.clone().unwrap_or_default();
    let form = one.form.unwrap_or_default();
    let is_erased = one.execution.is_some() && one.disks_pending + one.replicas_pending == 0;
    let lost =
        shown.parts.iter().filter(|part| super::disposal::is_lost_and_unaccounted(part.state(), &part.fate)).count();
    let fields = fields![form;
        receiving_organ: form.organ, receiver, carrier, basis, executor: one.executor,
        supervisors: v.join_words(one.supervisors),
    ];
    let key =
        html! { @if !form.receiver_key.is_empty() { (parts::detail_only_html(hex::encode(&form.receiver_key))) } };
    Facts::from_fields(v, "removal", &fields).with_fact(v.translate("removal-their-key"), key).with_fact(
        v.translate("ui-erased"),
        html! { @if is_erased { (super::disposal::all_erased_or_lost_count_html(v, lost)) } },
    )
}

/// Items by their place in the list: a name may be a secret too.
fn item_table_html(v: &PageRequest, shown: &ShowRemovalResponse) -> Html {
    let rows = shown.items.iter().zip(1_u32..).map(|(item, number)| {
        let named = html! {
            (parts::link_if_allowed(v, &parts::item_address(&item.item_id), &t!(v, "view-list-item-number", number))) " "
            (parts::detail_only_html(hex::encode(&item.item_id)))
        };
        let follows = html! { @for one in &item.obligations { (two_line_cell_html(v.translate_code("follows it", &one.by), time::format_last_day(v, one.until_unix_ms))) } };
        cells![two_line_cell_html(named, v.unit_name(&item.unit_id)), parts::format_size(item.size_bytes), follows]
    });
    let going = table_with_translated_heads(v, "removal-item-heads").with_rows(rows).into_html("");
    html! { (going) (super::disposal::staying_items_section(v, shown.staying.as_ref(), &[])) }
}

fn signer_if_taken_html(v: &PageRequest, step: Option<&RemovalStep>) -> Option<Html> {
    step.map(|step| step_signer_html(v, &step.principal, step.at_unix_ms, step.record_seq))
}

async fn fetch_removal(v: &PageRequest) -> Result<ShowRemovalResponse, Stop> {
    v.call_cluster(ShowRemovalRequest { removal_id: v.param_line("id") }).await
}

fn removal_page_address(v: &PageRequest) -> String {
    address_by_kind_and_id("removals", v.param("id"))
}
