//! A made-up week of a squad, for visitors of a trial cluster under any profile: activities with footage, two cases, a
//! hold, requests at each step, and a station with a camera and a stick in its bays. All of it goes through the calls that people use. No name in it is of a real person.

use std::collections::BTreeMap;

use bytes::Bytes;
use strongroom_bootstrap::clock;
use strongroom_client::{Client, Context, Failure};
use strongroom_profile::Profile;
use strongroom_profile::acts::{ActRule, RequestAct};
use strongroom_profile::fields::{PURPOSE, RECIPIENT_KIND};
use strongroom_profile::words::{self, Of};
use strongroom_proto::activity::{Activity, Officer, OpenActivityRequest, SetMomentRequest};
use strongroom_proto::admin::{AddDeviceRequest, Device, ListUnitsRequest, ShowProfileRequest};
use strongroom_proto::case::{BindCaseRequest, OpenCaseRequest};
use strongroom_proto::device::{AnswerOfferRequest, IssueDeviceRequest};
use strongroom_proto::hold::{PlaceHoldRequest, Scope};
use strongroom_proto::ingest::{IngestOriginalRequest, OriginalDescription};
use strongroom_proto::request;
use strongroom_proto::request::{Act, SubmitRequestRequest};
use strongroom_types::{RequestId, Role, ToMessage as _, UnixMillis, msg, time::HOUR_MS, with_causes};

use super::create::UNIT;
use super::folder::DevFolder;
use super::footage::{self, SMALL_SECONDS};
use crate::station::{self, StationFolder};

const CLIP_MS: i64 = 1000 * SMALL_SECONDS;
/// Officers with their recorders.
const OFFICERS: [(&str, &str); 3] = [("韩立群", "DSJ-0409"), ("马骁", "DSJ-0417"), ("陆明慧", "DSJ-0422")];
/// Hours ago, place, party and matter of each activity.
const WEEK: [(i64, &str, &str, &str); 6] = [
    (146, "江北路 88 号", "鑫禾餐饮店", "占道经营现场检查"),
    (97, "滨河大道与文昌街路口", "宏达渣土运输公司", "渣土车沿途遗撒"),
    (50, "学府巷 12 号", "周建国", "违法搭建现场勘验"),
    (22, "江北路 88 号", "鑫禾餐饮店", "送达责令改正通知书"),
    (5, "东门早市", "无特定相对人", "早市日常巡查"),
    (2, "人民广场南侧", "星光广告公司", "户外广告检查"),
];

/// Puts them into a cluster that has none yet.
pub async fn add(cluster: &DevFolder) -> Result<(), Failure> {
    let (context, system) = (cluster.context()?, clock::system()?);
    let film = Bytes::from(footage::small(&system));
    let custodian = Client::connect(&context, Some("custodian"))?;
    for (_, device) in OFFICERS {
        let [device_id, unit_id, device_type, brand_model] = [device, UNIT, "bwc", "示例 A7 型"].map(str::to_owned);
        let device = Some(Device { device_id, unit_id, device_type, brand_model, ..Default::default() });
        custodian.ask(request!(AddDeviceRequest { device })).await?;
    }
    let units = custodian.ask(ListUnitsRequest {}).await?.units;
    let name = units.into_iter().find(|unit| unit.unit_id == UNIT).unwrap_or_default().profile;
    let profile = Profile::from_stored(&custodian.ask(ShowProfileRequest { name }).await?.toml)
        .map_err(|mistakes| Failure::failed(mistakes.to_message()))?;
    let mut items = Vec::new();
    for index in 0..WEEK.len() {
        items.push(activity((&context, &profile), index, system.clock.wall(), &film).await?);
    }
    let legal = Client::connect(&context, Some("legal"))?;
    case(&legal, ("城执罚〔示例〕147号", "鑫禾餐饮店占道经营案"), [&items[0][..], &items[3]].concat()).await?;
    case(&legal, ("城执罚〔示例〕152号", "宏达公司渣土遗撒案"), items[1].clone()).await?;
    let [hold_id, authority, document, reason] =
        ["周建国行政复议", "市司法局", "复字〔示例〕31号", "复议期间保全证据"].map(str::to_owned);
    let scope = Some(Scope { item_ids: items[2].clone(), ..Default::default() });
    legal.ask(request!(PlaceHoldRequest { hold_id, authority, document, reason, scope })).await?;
    if let Some((id, rule)) = request((&context, &profile), Role::Legal, "随案卷移送法制审核", &items[1]).await?
    {
        let mut given = Vec::new();
        for role in [Role::UnitHead, Role::Approver, Role::Head] {
            let before = rule.approvers.missing(&given).len();
            if rule.approvers.missing(&[&given[..], &[role]].concat()).len() < before {
                Client::connect(&context, Some(role.name()))?.approve_request(id).await?;
                given.push(role);
            }
        }
    }
    request((&context, &profile), Role::Legal, "行政复议答复，需提交现场勘验录像", &items[2]).await?;
    request((&context, &profile), Role::Inspector, "核查当事人对执法态度的投诉", &items[0]).await?;
    dock(cluster, &context, &film).await
}

/// The recorder's camera, with a visit that waits to be confirmed, and somebody's own stick.
async fn dock(cluster: &DevFolder, context: &Context, film: &Bytes) -> Result<(), Failure> {
    let device_id = OFFICERS[0].1;
    let issue = request!(IssueDeviceRequest { device_id, to: "recorder" });
    Client::connect(context, Some("custodian"))?.ask(issue).await?;
    Client::connect(context, Some("recorder"))?.ask(request!(AnswerOfferRequest { device_id })).await?;
    // The film is the recorder's only if it begins after the hand-over, and its name has whole seconds.
    let (start, station) = (clock::now()?.plus_ms(1000), StationFolder::of(cluster));
    station.bring_up().await?;
    station.dock(9, &[("家/DCIM/IMG_0001.mp4".to_owned(), film.to_vec())]).await?;
    station.dock(8, &[(station::film_name(OFFICERS[0].1, start, 1, true), film.to_vec())]).await.map(drop)
}

/// One activity of the week with its two recordings. The last one still lacks a label, and has a gap.
async fn activity(
    (context, profile): (&Context, &Profile),
    index: usize,
    now: UnixMillis,
    film: &Bytes,
) -> Result<Vec<Bytes>, Failure> {
    let (recorder, station) = (Client::connect(context, Some("recorder"))?, Client::connect(context, Some("station"))?);
    let (hours, place, party, matter) = WEEK[index];
    let (is_last, (officer, device)) = (index + 1 == WEEK.len(), OFFICERS[index % OFFICERS.len()]);
    let (activity_id, started_unix_ms) = (format!("HD-{:04}", index + 1), now.0 / 1000 * 1000 - hours * HOUR_MS);
    let second_ms = started_unix_ms + if is_last { HOUR_MS / 4 } else { CLIP_MS };
    let officers = [index, index + 1].map(|index| index % OFFICERS.len());
    let activity = Activity {
        activity_id: activity_id.clone(),
        unit_id: UNIT.to_owned(),
        kind: words::of(profile)
            .into_iter()
            .find(|word| word.of == Of::Activity)
            .map_or_else(|| "现场检查".to_owned(), |word| word.code),
        officers: officers
            .map(|index| Officer { name: OFFICERS[index].0.to_owned(), certificate: format!("1206000{index}") })
            .into(),
        place: place.to_owned(),
        started_unix_ms,
        matter: matter.to_owned(),
        party: party.to_owned(),
        ..Default::default()
    };
    recorder.ask(request!(OpenActivityRequest { activity: Some(activity) })).await?;
    let labels = [("officer", officer), ("content", matter), ("inspect_content", matter)];
    let is_asked =
        |name: &str| profile.labels.iter().flat_map(|labels| &labels.required).any(|label| label.name == name);
    let labels: BTreeMap<_, _> = labels
        .into_iter()
        .filter(|(name, _)| is_asked(name))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect();
    let mut items = Vec::new();
    for (number, start) in [(1, started_unix_ms), (2, second_ms)] {
        let original = OriginalDescription {
            device_id: device.to_owned(),
            unit_id: UNIT.to_owned(),
            file_name: format!("{matter}-{number}.mp4"),
            recorded_start_unix_ms: start,
            recorded_end_unix_ms: start + CLIP_MS,
            activity_id: activity_id.clone(),
            labels: if is_last { BTreeMap::new() } else { labels.clone() },
            media_type: "video".to_owned(),
            ..Default::default()
        };
        // The same bytes would be one item. Players pass over a box of the kind `free`.
        let data = [&film[..], b"\0\0\0\x10free", &start.to_be_bytes()].concat().into();
        let asked = IngestOriginalRequest { original: Some(original), data, ..Default::default() };
        items.push(station.ask(asked).await?.item_id);
    }
    let (moment, at_unix_ms) = ("activity_ended", second_ms + CLIP_MS);
    recorder.ask(request!(SetMomentRequest { activity_id, moment, at_unix_ms })).await?;
    Ok(items)
}

async fn case(legal: &Client, (id, title): (&str, &str), item_ids: Vec<Bytes>) -> Result<(), Failure> {
    legal.ask(request!(OpenCaseRequest { case_id: id, unit_id: UNIT, title })).await?;
    legal.ask(request!(BindCaseRequest { case_id: id, item_ids })).await?;
    Ok(())
}

/// The legal office asks for a copy, and the inspector for a view, where the profile lets them.
async fn request<'a>(
    (context, profile): (&Context, &'a Profile),
    by: Role,
    reason: &str,
    items: &[Bytes],
) -> Result<Option<(RequestId, &'a ActRule)>, Failure> {
    let (act, wire) = if by == Role::Legal { (RequestAct::Copy, Act::Copy) } else { (RequestAct::View, Act::View) };
    let Some(rule) = profile.acts.get(&act).into_iter().flatten().find(|rule| rule.requesters.contains(&by)) else {
        return Ok(None);
    };
    let mut fields: BTreeMap<_, _> = rule.fields.iter().map(|name| (name.clone(), "示例".to_owned())).collect();
    fields.insert("reason".to_owned(), reason.to_owned());
    fields.extend(rule.purpose.as_ref().map(|purpose| (PURPOSE.to_owned(), purpose.code.clone())));
    fields.extend(rule.recipients.first().map(|kind| (RECIPIENT_KIND.to_owned(), kind.name().to_owned())));
    let asked = SubmitRequestRequest { act: wire.into(), item_ids: items.to_vec(), fields, ..Default::default() };
    let id = Client::connect(context, Some(by.name()))?.ask(asked).await?.request.unwrap_or_default().request_id;
    let id = id.parse().map_err(|error| Failure::caused_by(msg!("request-number-unreadable"), with_causes!(error)))?;
    Ok(Some((id, rule)))
}
