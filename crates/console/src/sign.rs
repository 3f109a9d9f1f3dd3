//! The signing page 签署, which serves every decision. It shows the text that two nodes agree on, says in words what these very
//! lines mean, and has the browser sign the text as it stands on the page. The screen then runs again, and sends its request
//! with the signature; every replica makes the text anew from that request.

use std::collections::BTreeMap;

use bytes::Bytes;
use futures::StreamExt as _;
use http::StatusCode;
use maud::{Html, Output, ToHtml, html};
use strongroom_client::{AgreedDecisionText, LooseningCall, SignableCall};
use strongroom_i18n::signing;
use strongroom_profile::act::Act;
use strongroom_proto::case::ShowCaseRequest;
use strongroom_proto::catalog::Item;
use strongroom_proto::identity::{Assertion, Console};
use strongroom_proto::plan::PreviewEffectRequest;
use strongroom_proto::search::SearchItemsRequest;
use strongroom_types::{DecisionText, IdempotencyKey, ItemId, Message, UnixMillis};

use crate::guard::{self, Site};
use crate::markup;
use crate::page_request::PageRequest;
use crate::reply::{Answer, Page, Stop};
use crate::words::t;
use crate::{parts, words};

/// The field with the digest of what the page showed.
const MATTER: &str = "_matter";
/// The field with the idempotency key that the signed text names.
const ASSENT_KEY: &str = "_assent_key";

/// So many items are looked up at once, and so many cases get their titles.
const LOOKUPS_MAX: usize = 8;

/// A decision on its way to be signed.
pub(crate) struct Signing {
    title: String,
    back: String,
    about: Html,
    otherwise: Html,
    effect: Option<PreviewEffectRequest>,
}

impl Signing {
    /// `back` is where people go who do not sign now.
    pub(crate) fn new(title: impl Into<String>, back: impl Into<String>) -> Self {
        Self { title: title.into(), back: back.into(), about: html! {}, otherwise: html! {}, effect: None }
    }

    /// Adds something that helps to decide and is not signed.
    pub(crate) fn with_context(self, about: impl ToHtml) -> Self {
        let about = about.to_html();
        Self { about: html! { (self.about) @if !markup::is_blank(&about) { div { (about) } } }, ..self }
    }

    /// Has the page say what this request will open or free.
    pub(crate) fn with_effect_preview(self, request: &impl LooseningCall) -> Self {
        Self { effect: Some(request.preview()), ..self }
    }

    /// A button for whoever does not agree.
    pub(crate) fn with_decline_button(self, otherwise: Html) -> Self {
        Self { otherwise, ..self }
    }

    /// Stops with the signing page until the person has signed, and then makes the call.
    pub(crate) async fn require_signature_and_call<Q: SignableCall>(
        self,
        v: &PageRequest,
        mut request: Q,
    ) -> Result<Q::Answer, Stop> {
        v.lock_notes().back = Some(self.back.clone());
        if v.has_param(MATTER) && v.login_token_from_cookie().is_some() {
            let (key, assertion) = parse_signature_from_form(v)?;
            return Ok(Box::pin(v.client.send_passkey_signed(request, &key, &assertion)).await?);
        }
        let agreed = Box::pin(v.client.fetch_decision_text(&request)).await?;
        if v.param(MATTER) != decision_digest(&agreed.assent) {
            return Err(Stop::Shown(Box::pin(self.show_signing_page(v, &agreed)).await?));
        }
        // An identity of a trial signs with its certificate.
        if let Some(key) = request.idempotency_key() {
            *key = v.param_line(ASSENT_KEY);
        }
        Ok(Box::pin(v.client.sign_text_and_ask(&agreed.assent, request)).await?)
    }

    /// Like [`Self::require_signature_and_call`], and then goes back to a page that says that it was done.
    pub(crate) async fn submit_and_redirect(self, v: &PageRequest, request: impl SignableCall) -> Answer {
        let back = self.back.clone();
        self.require_signature_and_call(v, request).await?;
        v.redirect_with_done_notice(&back)
    }

    async fn show_signing_page(
        self,
        v: &PageRequest,
        AgreedDecisionText { assent, witnesses }: &AgreedDecisionText,
    ) -> Answer {
        if v.login_token_from_cookie().is_some() {
            let plan = v.client.fetch_signing_options(assent).await?;
            if !plan.is_here {
                return self.show_signing_console_links(v, &plan.consoles);
            }
        }
        let effect = match self.effect {
            Some(asked) => parts::effect::effect_section(v, asked).await?,
            None => html! {},
        };
        let text = Text::from_assent(v, assent);
        let items = v.fetch_items_for_cards(&signed_item_ids(assent)).await;
        let cases = fetch_item_cases_html(v, &items).await;
        let matter = decision_digest(assent);
        let told = signing::explain_effect(&text.text);
        let fields = html! {
            @for (name, value) in v.input.iter().filter(|(name, _)| !name.starts_with('_')) {
                input type="hidden" name=(name) value=(value);
            }
            input type="hidden" name=(MATTER) value=(matter);
        };
        let nodes =
            v.join_words(witnesses.iter().map(|one| format!("{}{}", one.node, v.lang.in_brackets(&one.district))));
        Page::new(&self.title).with_asset("sign.js").into_answer(html! { .split.wide {
            .stack {
                section.box {
                    h2 { (v.translate("sign-what-you-sign")) }
                    ul.told { @for line in &told {
                        li { (describe_signed_line(v, line, &items)) }
                    } }
                    @if !items.is_empty() { (cases) (parts::item_cards(v, &items)) }
                }
                (effect)
                @if !markup::is_blank(&self.about) { (parts::section_html(v.translate("sign-for-your-information"), &self.about)) }
                details.box { summary { (v.translate("ui-very-text-key-signs")) } p.small.dim { (v.translate("sign-very-text-help")) } (text) }
            }
            .box.signing {
                div {
                    @if witnesses.len() > 1 { b { "✓ " (v.translate("sign-nodes-agree")) } }
                    @else { b.late { (v.translate("sign-only-one-node-ask")) } }
                    p.small.dim.detail { (nodes) }
                }
                div {
                    span.dim { (v.translate("ui-check-code")) " " }
                    span.code { (matter[..4].to_uppercase()) " " (matter[4..8].to_uppercase()) }
                    p.small.dim { (v.translate("sign-code-help")) }
                }
                @if v.login_token_from_cookie().is_some() && v.me.credential_ids.is_empty() {
                    (parts::callout(parts::Tone::Amber, v.translate("sign-needs-own-key")))
                } @else if v.login_token_from_cookie().is_some() {
                    (text.passkey_form_html(v, &v.me.rp_id, html! {
                        (fields)
                        button.btn.sign.tall { (v.translate("sign-sign-with-my-key")) }
                        p.small.dim { (v.translate("sign-key-help")) }
                    }))
                } @else {
                    form.stack method="post" action=(v.current_address()) {
                        (v.form_key_input_html()) (fields) (text.hidden_fields_html())
                        button.btn.sign.tall { (v.translate("sign-sign-as-trial-identity")) }
                        p.small.dim { (v.translate("sign-trial-help")) }
                    }
                }
                .buttons { (self.otherwise) a.btn href=(self.back) { (v.translate("sign-not-now")) } }
            }
        } })
    }

    /// Takes the person to the same page at a console where they can sign. A redirect would not do: the content policy lets no
    /// form lead to another origin.
    fn show_signing_console_links(self, v: &PageRequest, consoles: &[Console]) -> Answer {
        let sites = consoles.iter().filter_map(|console| Site::from_origin(&console.origin));
        let others: Vec<_> = sites.filter(|site| site.origin != v.console.site.origin).collect();
        let address = |site: &Site| format!("{}{}", site.origin, v.address_with_form_values());
        let Some(first) = others.first() else {
            return Page { status: StatusCode::FORBIDDEN, ..Page::new(self.title) }.into_answer(html! { .box.refusal {
                h2 { (v.translate("sign-cannot-signed-at-console")) }
                p { (v.translate("sign-no-other-console")) }
                .buttons { a.btn href=(self.back) { (v.translate("ui-back")) } }
            } });
        };
        Page::new(self.title).with_asset("sign.js").into_answer(html! { .box.form {
            p { (v.translate("sign-use-other-console")) }
            .buttons {
                a.btn.go #elsewhere href=(address(first)) { (first.host) }
                @for site in &others[1..] { a.btn href=(address(site)) { (site.host) } }
            }
        } })
    }
}

/// The text of an assent, for one signature. A page shows it once, and has its [`passkey_form_html`](Self::passkey_form_html) and `sign.js`.
pub(crate) struct Text {
    text: String,
    key: IdempotencyKey,
    time: UnixMillis,
}

impl Text {
    pub(crate) fn from_assent(v: &PageRequest, assent: &DecisionText) -> Self {
        let key = guard::random_token().parse().expect("hexadecimal digits are a name");
        let time = v.client.now();
        Self { text: assent.render_for_signing(v.client.cluster(), &key, time), key, time }
    }

    /// A form around a button, which a passkey signs before it is sent to this address.
    pub(crate) fn passkey_form_html(&self, v: &PageRequest, rp_id: &str, inside: Html) -> Html {
        self.passkey_form_for_credentials(v, rp_id, &v.me.credential_ids, inside)
    }

    /// The same for one of these passkeys; for any, where none is named.
    pub(crate) fn passkey_form_for_credentials(
        &self,
        v: &PageRequest,
        rp_id: &str,
        credentials: &[Bytes],
        inside: Html,
    ) -> Html {
        let credentials: Vec<_> = credentials.iter().map(hex::encode).collect();
        html! {
            form.stack method="post" action=(v.current_address()) data-sign data-rp=(rp_id) data-credentials=(credentials.join(" ")) {
                (v.form_key_input_html()) (self.hidden_fields_html())
                @for name in ASSERTION { input type="hidden" name=(name); }
                (inside)
                .note.amber role="alert" hidden {
                    (v.translate("sign-key-failed"))
                    a href="/check" { (v.translate("ui-check-computer-link")) }
                }
                .note.amber role="alert" data-no-passkeys hidden { (v.translate("sign-browser-has-no-passkeys")) }
                noscript { .note.amber { (v.translate("ui-key-needs-javascript")) } }
            }
        }
    }

    fn hidden_fields_html(&self) -> Html {
        html! { input type="hidden" name=(ASSENT_KEY) value=(self.key); input type="hidden" name="_time" value=(self.time.0); }
    }
}

impl ToHtml for Text {
    fn append_html_to(&self, output: &mut Output) {
        output.push(html! { pre #assent translate="no" { (parts::text_with_unseen_marked_html(&self.text)) } });
    }
}

/// The fields that `sign.js` fills in, in hexadecimal.
const ASSERTION: [&str; 4] = ["_credential_id", "_authenticator_data", "_client_data", "_signature"];

/// The idempotency key and the assertion that a [`Text::passkey_form_html`] sent.
pub(crate) fn parse_signature_from_form(v: &PageRequest) -> Result<(IdempotencyKey, Assertion), Stop> {
    let read =
        |name| hex::decode(v.param(name)).ok().filter(|bytes| (1..=1024).contains(&bytes.len())).map(Bytes::from);
    let [Some(credential_id), Some(authenticator_data), Some(client_data), Some(signature)] = ASSERTION.map(read)
    else {
        return Err(v.invalid_input_error(v.translate("sign-signature-missing")));
    };
    let signed_unix_ms = v.parse_param("_time")?;
    Ok((
        v.parse_param(ASSENT_KEY)?,
        Assertion { signed_unix_ms, credential_id, authenticator_data, client_data, signature },
    ))
}

/// A sentence on what is signed, with an item's name where its id is an argument.
fn describe_signed_line(v: &PageRequest, line: &Message, items: &[Item]) -> String {
    let named = line.clone().map_nested_parts(&|part| match &part {
        Message::Text(text) if let Some(item) = items.iter().find(|item| hex::encode(&item.item_id) == **text) => {
            Message::quoted(parts::item_name(v, item))
        }
        _ => part,
    });
    // These sentences hold typed text: only our own advice loses its command.
    words::capitalise(&if line.id() == Some("sign-approval-revocable") {
        v.render_message(&named)
    } else {
        v.lang.render(&named)
    })
}

/// The cases of the signed items. Like the items' names they come from the catalogue, so no requester can claim another case.
async fn fetch_item_cases_html(v: &PageRequest, items: &[Item]) -> Html {
    let find =
        |item: &Item| v.call_cluster(SearchItemsRequest { text: hex::encode(&item.item_id), ..Default::default() });
    let calls: Vec<_> = items.iter().filter(|item| item.size_bytes > 0).map(find).collect();
    let answers: Vec<_> = futures::stream::iter(calls).buffered(LOOKUPS_MAX).collect().await;
    let hits = answers.into_iter().flatten().flat_map(|answer| answer.hits);
    let found: BTreeMap<_, _> = hits.filter_map(|hit| Some((hit.item?.item_id, hit.case_ids))).collect();
    let mut counts = BTreeMap::<String, usize>::new();
    for case in items.iter().filter_map(|item| found.get(&item.item_id)).flatten() {
        *counts.entry(case.clone()).or_default() += 1;
    }
    let mut lines = Vec::new();
    for (mut case, count) in counts {
        if lines.len() < LOOKUPS_MAX
            && v.has_role_for_act(Act::CaseShow)
            && let Ok(shown) = v.call_cluster(ShowCaseRequest { case_id: case.clone() }).await
        {
            case = format!("{case} {}", shown.case.unwrap_or_default().title);
        }
        lines.push(t!(v, "sign-items-of-case", case, count));
    }
    let is_incomplete = !lines.is_empty() && items.iter().any(|item| !found.contains_key(&item.item_id));
    html! {
        @for line in &lines { p { b { (parts::user_text_html(line)) } } }
        @if is_incomplete { p.small.dim { (v.translate("sign-cases-incomplete")) } }
    }
}

/// The digest of what is decided, without key and time. Its first eight digits are the check code.
fn decision_digest(assent: &DecisionText) -> String {
    guard::short_hex_digest(
        [assent.act()].into_iter().chain(assent.lines().iter().flat_map(|(name, value)| [*name, value])),
    )
}

fn signed_item_ids(assent: &DecisionText) -> Vec<Bytes> {
    let lines = assent.lines().iter().filter(|(name, _)| *name == "item");
    lines.filter_map(|(_, line)| line.split(' ').next()?.parse::<ItemId>().ok()).map(Bytes::from).collect()
}
