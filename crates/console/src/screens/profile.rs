//! 管理制度: what the cluster does by which article, and new versions with what they change.

mod settle;

use maud::{Html, html};
use strongroom_profile::{
    Profile,
    explain::{self, StatedValue},
    words::Of,
};
use strongroom_proto::admin::{ListProfilesRequest, ShowProfileRequest};
use strongroom_proto::profile::{
    ApproveProfileRequest, ListProposalsRequest, PreviewProfileRequest, Proposal, ProposeProfileRequest,
    WithdrawProfileRequest,
};

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::matter::{
    self, Steps, address_by_kind_and_id, step_signer_html, table_with_translated_heads, two_line_cell_html,
};
use crate::parts::{self, Tone, cells};
use crate::reply::{Answer, Page, Stop};
use crate::sign::Signing;
use crate::words::{self, t};
use crate::{time, url};

routes! {
    Page "/profiles" [ProfileShow] list;
    Form "/profiles/new" [ProfilePropose] (with_object_param "like") propose;
    Page "/profile/{id}" [ProfileShow] show;
    Form "/profile/{id}/settle" [ProfilePropose] (with_object_param "id") settle::ask_and_propose_unspecified_rules;
    Page "/profile/{id}/proposal" [ProfilePreview] show_proposal;
    Form "/profile/{id}/approve" [ProfileApprove] (with_object_param "id", with_number_param "record") approve;
    Form "/profile/{id}/withdraw" [ProfileWithdraw] (with_object_param "id") withdraw;
}

async fn list(v: &PageRequest) -> Answer {
    let profiles = v.call_cluster(ListProfilesRequest {}).await?.profiles;
    let proposals = v.call_cluster(ListProposalsRequest {}).await?.proposals;
    let waiting = proposals.iter().map(|one| {
        let name = parts::link_if_allowed(
            v,
            &format!("{}/proposal", address_by_kind_and_id("profile", &one.name)),
            &describe_version(v, one),
        );
        let state = match one.effective_at_unix_ms {
            Some(at) => {
                parts::tag_html(Tone::Blue, t!(v, "profile-in-force-at-time", time = time::format_date_time(at)))
            }
            None => parts::tag_html(Tone::Amber, v.translate("profile-waits-for-approval")),
        };
        cells![name, step_signer_html(v, &one.proposed_by, one.proposed_at_unix_ms, one.record_seq), state]
    });
    let waiting = table_with_translated_heads(v, "profile-version-heads").with_rows(waiting);
    let rows = profiles.iter().map(|one| {
        let title = if one.regulation.is_empty() { &one.name } else { &one.regulation };
        let floor = match one.floor.strip_prefix('P').and_then(|floor| floor.strip_suffix('M')) {
            Some(months) => t!(v, "ui-months", months),
            None => v.translate_code("floor", &one.floor),
        };
        cells![
            two_line_cell_html(
                parts::link_if_allowed(v, &address_by_kind_and_id("profile", &one.name), title),
                &one.regulation_number
            ),
            one.agency,
            floor,
            one.effective_on,
            one.version
        ]
    });
    let table = table_with_translated_heads(v, "profile-heads").with_rows(rows);
    Page::new(v.translate("ui-rules")).with_actions(parts::secondary_button(v, "/profiles/new", v.translate("profile-propose"))).into_answer(html! {
        (matter::tab_links_html(v, super::unit::TABS))
        @if !proposals.is_empty() { (parts::section_html(v.translate("profile-versions-that-wait"), waiting.into_html(""))) }
        .box { (table.into_html(v.translate("profile-no-profile-yet"))) }
    })
}

async fn show(v: &PageRequest) -> Answer {
    let shown = v.call_cluster(ShowProfileRequest { name: v.param_line("id") }).await?;
    let profile = parse_profile(v, &shown.toml)?;
    let open = explain::list_open_values(&profile);
    Page::new(profile.regulation.as_ref().map_or(&profile.agency, |text| &text.title))
        .with_breadcrumb("/profiles", v.translate("ui-rules"))
        .with_html_beside_title(parts::tag_html(Tone::Green, t!(v, "profile-version", version = shown.version)))
        .with_actions(parts::secondary_button(
            v,
            &url::with_query("/profiles/new", &[("like", &shown.name)]),
            v.translate("profile-propose-new-version"),
        ))
        .with_actions(parts::print_button(v))
        .into_answer(html! {
            .box { (stated_values_html(v, &explain::describe_stated_values(&profile))) }
            @if !open.is_empty() {
                (parts::section_html(v.translate("profile-what-text-leaves-open"), html! {
                    ul { @for left in &open { li { (act_and_purpose_html(v, &left.place)) (v.lang.render(&left.text)) } } }
                    @if settle::has_unspecified_sections(&shown.toml) {
                        (parts::main_button(v, &action_address(v, "settle"), v.translate("profile-let-agency-choose")))
                    }
                }))
            }
        })
}

async fn show_proposal(v: &PageRequest) -> Answer {
    let one = fetch_waiting_proposal(v).await?;
    let effects = fetch_version_effects_html(v, &one.toml).await?;
    let from = one
        .effective_at_unix_ms
        .map_or_else(|| v.translate("profile-day-after-approval").to_owned(), time::format_date_time);
    let steps = Steps::default()
        .add_step(
            v.translate("ui-proposed"),
            Some(step_signer_html(v, &one.proposed_by, one.proposed_at_unix_ms, one.record_seq)),
            "",
        )
        .add_step(
            v.translate("ui-approved"),
            one.effective_at_unix_ms.map(|_| parts::user_text_html(&one.approved_by)),
            &t!(v, "profile-legal-or-head", legal = v.role_display_name("legal"), head = v.role_display_name("head")),
        )
        .add_step(v.translate("ui-in-force"), None, &from);
    Page::new(describe_version(v, &one))
        .with_breadcrumb("/profiles", v.translate("ui-rules"))
        .with_actions(html! { @if one.approved_by.is_empty() {
            (parts::sign_button(v, &action_address(v, &format!("approve?record={}", one.record_seq)), v.translate("ui-approve")))
        } })
        .with_actions(parts::secondary_button(v, &action_address(v, "withdraw"), v.translate("ui-withdraw")))
        .into_answer(html! { (steps.into_html(v)) (effects) details.box { summary { (v.translate("profile-whole-profile")) } pre { (one.toml) } } })
}

async fn propose(v: &PageRequest) -> Answer {
    let title = v.translate("profile-propose-title");
    let before = if v.has_param("like") {
        v.call_cluster(ShowProfileRequest { name: v.param_line("like") }).await?.toml
    } else {
        String::new()
    };
    Form::new(title, "/profiles")
        .with_introduction(v.translate("profile-propose-help"))
        .with_field(Field::text_area("toml", v.translate("profile-profile-in-toml")).with_initial_value(before))
        .with_button_label(v.translate("profile-see-what-it-changes"))
        .show_until_filled(v)?;
    preview_then_propose(v, title, format!("{}\n", v.param("toml").replace("\r\n", "\n"))).await
}

/// Shows what a version changes, and then has it signed.
async fn preview_then_propose(v: &PageRequest, title: &str, toml: String) -> Answer {
    if !matter::is_form_confirmed(v) {
        let effects = fetch_version_effects_html(v, &toml).await?;
        return matter::confirmation_page(v, title, "/profiles", effects);
    }
    Signing::new(title, "/profiles").submit_and_redirect(v, ProposeProfileRequest { toml, ..Default::default() }).await
}

/// The address names the record of the version that was read, so that no later one is approved in its place.
async fn approve(v: &PageRequest) -> Answer {
    let request = ApproveProfileRequest {
        name: v.param_line("id"),
        proposal_record_seq: v.parse_param("record")?,
        ..Default::default()
    };
    let mut signing = Signing::new(v.translate("profile-approve-profile"), action_address(v, "proposal"));
    // A link may lead straight here, and the assent names only a record.
    if !v.is_submitted()
        && let Some(one) =
            fetch_waiting_proposal(v).await.ok().filter(|one| one.record_seq == request.proposal_record_seq)
    {
        signing = signing.with_context(fetch_version_effects_html(v, &one.toml).await?);
    }
    signing.require_signature_and_call(v, request).await?;
    v.redirect_with_done_notice("/profiles")
}

async fn withdraw(v: &PageRequest) -> Answer {
    Form::new(v.translate("profile-withdraw-version"), "/profiles")
        .with_introduction(v.param("id"))
        .with_field(Field::reason_text_area(v))
        .show_until_filled(v)?;
    let request =
        WithdrawProfileRequest { name: v.param_line("id"), reason: v.param_line("reason"), ..Default::default() };
    v.call_and_redirect(request, "/profiles").await
}

/// How a version differs from the one in force, and what it does to stored items.
async fn fetch_version_effects_html(v: &PageRequest, toml: &str) -> Result<Html, Stop> {
    let profile = parse_profile(v, toml)?;
    let name = profile.name.to_string();
    let new = explain::describe_stated_values(&profile);
    let counted = v.call_cluster(PreviewProfileRequest { toml: toml.to_owned() }).await?;
    let known = v.call_cluster(ListProfilesRequest {}).await?.profiles;
    let mut old = Vec::new();
    let mut before = String::new();
    if known.iter().any(|one| one.name == name) {
        before = v.call_cluster(ShowProfileRequest { name }).await?.toml;
        old = explain::describe_stated_values(&parse_profile(v, &before)?);
    }
    let only = |these: &[StatedValue], others: &[StatedValue]| {
        stated_values_html(v, &these.iter().filter(|one| !others.contains(one)).cloned().collect::<Vec<_>>())
    };
    let rows = counted.units.iter().map(|one| {
        cells![v.unit_name(&one.unit_id), one.lengthened_count, one.left_count, one.unending_count, one.ending_count]
    });
    let table =
        table_with_translated_heads(v, "profile-effect-heads").right_align_columns(&[1, 2, 3, 4]).with_rows(rows);
    Ok(html! {
        (parts::section_html(v.translate("profile-new-or-changed"), only(&new, &old)))
        (parts::section_html(v.translate("profile-no-longer-in-force"), only(&old, &new)))
        details.box {
            summary { (v.translate("profile-sections-changed")) }
            p.dim { (v.translate("profile-file-counts")) }
            .halves {
                div { h3 { (v.translate("profile-in-force")) } pre { (sections_only_in_first(&before, toml)) } }
                div { h3 { (v.translate("profile-proposed")) } pre { (sections_only_in_first(toml, &before)) } }
            }
        }
        (parts::section_html(v.translate("profile-stored-items"), table.into_html(v.translate("profile-no-stored-item-concerned"))))
    })
}

/// The sections of one file that the other does not have word for word.
fn sections_only_in_first(one: &str, other: &str) -> String {
    let sections = |text: &str| -> Vec<String> {
        let lines: Vec<_> = text.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
        lines.chunk_by(|_, next| !next.starts_with('[')).map(|section| section.join("\n")).collect()
    };
    let others = sections(other);
    sections(one).into_iter().filter(|section| !others.contains(section)).collect::<Vec<_>>().join("\n\n")
}

fn stated_values_html(v: &PageRequest, values: &[StatedValue]) -> Html {
    let rows = values.iter().map(|one| {
        let what = html! { (act_and_purpose_html(v, &one.place)) (v.lang.render(&one.text)) " " @if one.source.interpreted { (parts::tag_html(Tone::Blue, v.translate("profile-interpreted"))) } };
        cells![what, parts::rule_quote_html(v, &one.source.rule, &one.source.article)]
    });
    table_with_translated_heads(v, "profile-rule-heads").with_rows(rows).into_html(v.translate("profile-nothing"))
}

/// Which use of footage a line is about, if any: its words say only who takes which step.
fn act_and_purpose_html(v: &PageRequest, place: &str) -> Html {
    let Some(named) = place.strip_prefix("acts.") else { return html! {} };
    let (act, purpose) = named.split_once('.').unwrap_or((named, ""));
    html! { b { (words::capitalise(&v.translate_code("request act", act))) " " (v.agency_word_for_code(Of::Purpose, purpose)) } " " }
}

async fn fetch_waiting_proposal(v: &PageRequest) -> Result<Proposal, Stop> {
    let found =
        v.call_cluster(ListProposalsRequest {}).await?.proposals.into_iter().find(|one| one.name == v.param("id"));
    found.ok_or_else(|| v.invalid_input_error(v.translate("profile-proposal-gone")))
}

fn parse_profile(v: &PageRequest, toml: &str) -> Result<Profile, Stop> {
    Profile::from_stored_toml(toml).map_err(|mistakes| v.invalid_input_error(mistakes.to_string()))
}

fn describe_version(v: &PageRequest, one: &Proposal) -> String {
    t!(v, "profile-name-version", name = one.name, version = one.version)
}

fn action_address(v: &PageRequest, verb: &str) -> String {
    format!("{}/{verb}", address_by_kind_and_id("profile", v.param("id")))
}
