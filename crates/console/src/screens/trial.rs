//! The door of a trial cluster: visitors enter as one of its identities, without a passkey. It is there only if the console was
//! started with it, on a loopback address, and lets people in only while the cluster says that it is a trial.
//!
//! In a showroom it also offers three stories. Each step is that same door, with a person and a page chosen.

use maud::{Html, html};
use strongroom_client::Client;
use strongroom_profile::acts::{RecipientKind, RequestAct};
use strongroom_profile::fields::RECIPIENT_KIND;
use strongroom_proto::case::ListCasesRequest;
use strongroom_proto::identity::WhoAmIRequest;
use strongroom_types::Role;

use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Reply};
use crate::words::t;
use crate::{refused, url};

routes! {
    Public "/login/trial" [] log_in_as_identity;
}

/// The case that `devcluster::showroom` opens for the stories, and the party of its visit.
const CASE: &str = "城执罚〔示例〕160号";
const PARTY: &str = "果香水果摊";

/// Who takes a step, on which page, and the id of what to do there.
type Step = (Role, String, &'static str);

/// The stories, if the cluster is a showroom.
pub(super) async fn fetch_demo_stories_html(v: &PageRequest) -> Html {
    let Some(item) = Box::pin(find_demo_story_item_id(v)).await else { return html! {} };
    let to_court =
        [("whole", CASE), ("act", RequestAct::Transfer.name()), (RECIPIENT_KIND, RecipientKind::Court.name())];
    let watch = [(Role::Recorder, url::with_query("/items", &[("q", PARTY)]), "trial-watch-step")];
    let court = [
        (Role::Legal, url::with_query("/requests/new", &to_court), "trial-court-ask"),
        (Role::Head, "/".to_owned(), "trial-court-approve"),
        (Role::Archivist, "/".to_owned(), "trial-court-package"),
    ];
    let hold = [
        (Role::Legal, url::with_query("/holds/new", &[("item", &item)]), "trial-hold-place"),
        (Role::Archivist, url::with_query("/disposals/new", &[("item", &item)]), "trial-hold-dispose"),
    ];
    html! {
        p { (v.translate("trial-stories-help")) }
        (demo_story_html(v, v.translate("trial-watch"), &watch))
        (demo_story_html(v, v.translate("trial-court"), &court))
        (demo_story_html(v, v.translate("trial-hold"), &hold))
    }
}

/// A button for each identity, for the login page.
pub(super) fn identity_buttons(v: &PageRequest) -> Html {
    let is_person =
        |name: &&String| ![Role::Station, Role::Console, Role::System].iter().any(|role| name.starts_with(role.name()));
    let mut names: Vec<_> = v.console.trial_clients.keys().filter(is_person).collect();
    names.sort_by_key(|name| name.parse::<Role>().ok());
    html! {
        @if !names.is_empty() {
            form.box method="post" action="/login/trial" {
                h2 { (v.translate("trial-trial-enter-as-somebody")) }
                (v.form_key_input_html())
                input type="hidden" name="next" value=(v.param("next"));
                .choices { @for name in names { button.btn name="who" value=(name) { (v.role_display_name(name)) } } }
            }
        }
    }
}

async fn log_in_as_identity(v: &PageRequest) -> Answer {
    if !v.is_submitted() || !v.console.trial_clients.contains_key(v.param("who")) {
        return refused::no_such_page(v);
    }
    v.begin_trial_login(v.param("who"));
    Ok(Reply::redirect(v.param("next")))
}

/// Has the door call each role as the pages behind it do. Before a login, only an identity of the trial can ask for the words.
pub(super) async fn preload_agency_words(v: &PageRequest) {
    if let Some(legal) = legal_client_if_trial(v).await {
        // Without them the door has the glossary's words.
        drop(v.console.sessions.load_directory(legal).await);
    }
}

/// Nobody has logged in, so nothing is read from a cluster that holds evidence.
async fn legal_client_if_trial(v: &PageRequest) -> Option<&Client> {
    let legal = v.console.trial_clients.get(Role::Legal.name())?;
    legal.ask(WhoAmIRequest {}).await.ok()?.trial.then_some(legal)
}

/// An item of the stories' case. The list is asked first, because asking for a case that is not there would be a refusal.
async fn find_demo_story_item_id(v: &PageRequest) -> Option<String> {
    let legal = legal_client_if_trial(v).await?;
    legal.ask(ListCasesRequest::default()).await.ok()?.cases.iter().find(|case| case.case_id == CASE)?;
    legal.fetch_case_evidence(CASE).await.ok()?.first().map(hex::encode)
}

fn demo_story_html(v: &PageRequest, title: &str, steps: &[Step]) -> Html {
    html! {
        section.box.story {
            h2 { (title) }
            @for (number, (role, page, words)) in (1..).zip(steps) {
                form method="post" action="/login/trial" {
                    (v.form_key_input_html())
                    input type="hidden" name="next" value=(page);
                    button.btn.go[number == 1] name="who" value=(role.name()) {
                        @if steps.len() > 1 { (number) ". " }
                        (t!(v, "trial-enter-as-role", role = v.role_display_name(role.name())))
                    }
                    span { (v.translate(words)) }
                }
            }
        }
    }
}
