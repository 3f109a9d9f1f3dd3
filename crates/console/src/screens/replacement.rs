//! 更换人员: legal and the head replace a supervisor or an executor whom a disposal or a removal waits for.

use strongroom_profile::act::Act;
use strongroom_proto::disposal::ReplacePersonRequest;

use crate::form::{Field, Form};
use crate::handler::routes;
use crate::page_request::PageRequest;
use crate::parts::Actions;
use crate::reply::Answer;
use crate::sign::Signing;
use crate::words::t;
use crate::{pick, url};

routes! {
    Form "/replacements" [DisposalReplace] (with_object_param "matter", with_detail_params &["person"]) replace_person;
}

/// Adds an action for each person who is waited for.
pub(super) fn add_replace_buttons<'a>(
    v: &PageRequest,
    actions: Actions<'a>,
    matter: &str,
    awaited: &[String],
) -> Actions<'a> {
    awaited.iter().fold(actions, |actions, person| {
        let address = url::with_query("/replacements", &[("matter", matter), ("person", person)]);
        actions.with_secondary_button(&address, &t!(v, "replacement-replace-person", person))
    })
}

async fn replace_person(v: &PageRequest) -> Answer {
    let matter_id = v.param_line("matter");
    let person = v.param_line("person");
    let back = format!(
        "/{}/{}",
        if matter_id.starts_with("RMV") { "removals" } else { "disposals" },
        url::encode_segment(&matter_id)
    );
    let title = t!(v, "replacement-replace-in", person, matter_id);
    let people = pick::allowed_people_choices(v, Act::DisposalSign.roles(), "").await?;
    Form::new(&title, &back)
        .with_introduction(v.translate("replacement-help"))
        .with_fields(["matter", "person"].map(|name| Field::hidden(name, v.param(name))))
        .with_field(Field::dropdown("successor", v.translate("replacement-successor"), people))
        .with_field(Field::reason_text_area(v))
        .with_button_label(v.translate("ui-go-on-to-sign"))
        .show_until_filled(v)?;
    let successor = v.param_line("successor");
    let reason = v.param_line("reason");
    let request = ReplacePersonRequest { matter_id, person, successor, reason, ..Default::default() };
    Signing::new(title, back).submit_and_redirect(v, request).await
}
