//! 更换人员: legal and the head replace a supervisor or an executor whom a disposal or a removal waits for.

use maud::{Markup, html};
use strongroom_profile::act::Act;
use strongroom_proto::disposal::ReplacePersonRequest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::reply::Answer;
use crate::sign::Signing;
use crate::visit::Visit;
use crate::words::t;
use crate::{parts, pick, url};

routes! {
    Form "/replacements" [DisposalReplace] replace;
}

/// A button for each person who is waited for.
pub(super) fn buttons<'a>(v: &Visit, matter: &str, awaited: impl IntoIterator<Item = &'a String>) -> Markup {
    html! { @if v.may(Act::DisposalReplace) { @for person in awaited {
        (parts::button(v, &url::address("/replacements", &[("matter", matter), ("person", person)]), &t!(v, "replacement-replace-person", person)))
    } } }
}

async fn replace(v: &Visit) -> Answer {
    let (matter_id, person) = (v.text("matter"), v.text("person"));
    let back = format!(
        "/{}/{}",
        if matter_id.starts_with("RMV") { "removals" } else { "disposals" },
        url::segment(&matter_id)
    );
    let title = t!(v, "replacement-replace-in", person, matter_id);
    let people = pick::people(v, Act::DisposalSign.roles(), "", &[&person, &v.me.name]).await?;
    Form::new(&title, &back)
        .about(v.t("replacement-help"))
        .fields(["matter", "person"].map(|name| Field::hidden(name, v.get(name))))
        .field(Field::choice("successor", v.t("replacement-successor"), people))
        .field(Field::reason(v))
        .button(v.t("ui-go-on-to-sign"))
        .filled(v)?;
    let (successor, reason) = (v.text("successor"), v.text("reason"));
    let request = ReplacePersonRequest { matter_id, person, successor, reason, ..Default::default() };
    Signing::new(title, back).submit(v, request).await
}
