//! A made-up week of a squad, for visitors of a trial cluster under any profile: visits that two cameras have filmed, two
//! cases, a hold, requests at each step, and a station with a camera and a stick in its bays. All of it goes through the calls
//! that people use. No name in it is of a real person.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use strongroom_bootstrap::clock;
use strongroom_client::{Client, Context, Failure};
use strongroom_engine::ClockAndRandom;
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

use crate::create::UNIT;
use crate::folder::DevFolder;
use crate::footage::{Angle, Shot, Subject};
use crate::station::{self, StationFolder};

/// Each film is encoded while the visitor waits, so most are short.
const SHORT_SECONDS: u8 = 6;
/// The docked film has to fit between the hand-over of its camera and the docking.
const DOCKED_SECONDS: u8 = 3;

/// An officer's name, the number of their card, and their camera.
pub(crate) type Wearer = (&'static str, &'static str, &'static str);
pub(crate) const HAN: Wearer = ("韩立群", "12060000", "DSJ-0409");
pub(crate) const MA: Wearer = ("马骁", "12060001", "DSJ-0417");
const LU: Wearer = ("陆明慧", "12060002", "DSJ-0422");

const WEEK: [Visit; 6] = [
    Visit::short(146, [HAN, MA], Subject::Stall, ["江北路 88 号", "鑫禾餐饮店", "占道经营现场检查"]),
    Visit::short(97, [MA, LU], Subject::Lorry, ["滨河大道与文昌街路口", "宏达渣土运输公司", "渣土车沿途遗撒"]),
    Visit::short(50, [LU, HAN], Subject::Scaffold, ["学府巷 12 号", "周建国", "违法搭建现场勘验"]),
    Visit::short(22, [HAN, MA], Subject::Stall, ["江北路 88 号", "鑫禾餐饮店", "送达责令改正通知书"]),
    Visit::short(5, [MA, LU], Subject::Stall, ["东门早市", "无特定相对人", "早市日常巡查"]),
    Visit {
        is_untidy: true,
        ..Visit::short(2, [LU, HAN], Subject::Billboard, ["人民广场南侧", "星光广告公司", "户外广告检查"])
    },
];

/// One activity of two officers, with a film of each.
pub(crate) struct Visit {
    pub(crate) unit: &'static str,
    pub(crate) hours_ago: i64,
    pub(crate) seconds: u8,
    pub(crate) officers: [Wearer; 2],
    pub(crate) subject: Subject,
    /// Its place, party and matter.
    pub(crate) words: [&'static str; 3],
    /// Its films still lack their labels, and have a gap between them.
    pub(crate) is_untidy: bool,
}

/// The people of a trial cluster at their work.
pub(crate) struct Agency {
    context: Context,
    profile: Profile,
    system: ClockAndRandom,
}

/// Puts them into a cluster that has none yet. False if random bytes had to stand in for the films.
pub async fn add_to_cluster(cluster: &DevFolder) -> Result<bool, Failure> {
    let agency = Agency::new(cluster).await?;
    agency.add_cameras(UNIT, &[HAN, MA, LU]).await?;
    let handed_over = agency.issue_camera_to_recorder(HAN).await?;
    let mut items = Vec::new();
    for (number, visit) in (1..).zip(&WEEK) {
        items.push(agency.register_visit_and_ingest_films(number, visit).await?);
    }
    agency
        .open_case_and_bind_items(("城执罚〔示例〕147号", "鑫禾餐饮店占道经营案"), [&items[0][..], &items[3]].concat())
        .await?;
    agency.open_case_and_bind_items(("城执罚〔示例〕152号", "宏达公司渣土遗撒案"), items[1].clone()).await?;
    let [hold_id, authority, document, reason] =
        ["周建国行政复议", "市司法局", "复字〔示例〕31号", "复议期间保全证据"].map(str::to_owned);
    let scope = Some(Scope { item_ids: items[2].clone(), ..Default::default() });
    agency
        .connect_as(Role::Legal)?
        .ask(request!(PlaceHoldRequest { hold_id, authority, document, reason, scope }))
        .await?;
    if let Some((id, rule)) = agency.submit_sample_request(Role::Legal, "随案卷移送法制审核", &items[1]).await?
    {
        agency.approve_by_all_offices(id, rule).await?;
    }
    agency.submit_sample_request(Role::Legal, "行政复议答复，需提交现场勘验录像", &items[2]).await?;
    agency.submit_sample_request(Role::Inspector, "核查当事人对执法态度的投诉", &items[0]).await?;
    agency.dock_camera_and_stick(&StationFolder::for_cluster(cluster), HAN, handed_over).await
}

impl Visit {
    pub(crate) const fn short(
        hours_ago: i64,
        officers: [Wearer; 2],
        subject: Subject,
        words: [&'static str; 3],
    ) -> Self {
        Self { unit: UNIT, hours_ago, seconds: SHORT_SECONDS, officers, subject, words, is_untidy: false }
    }

    fn shots(&self, start: UnixMillis) -> [Shot<'static>; 2] {
        let Self { subject, seconds, officers: [(.., first), (.., second)], .. } = *self;
        let later = start.plus_ms(if self.is_untidy { HOUR_MS / 4 } else { 0 });
        [
            Shot { camera: first, subject, angle: Angle::Wide, start, seconds },
            Shot { camera: second, subject, angle: Angle::Close, start: later, seconds },
        ]
    }
}

impl Agency {
    pub(crate) async fn new(cluster: &DevFolder) -> Result<Self, Failure> {
        let context = cluster.load_context()?;
        let custodian = Client::connect(&context, Some(Role::Custodian.name()))?;
        let units = custodian.ask(ListUnitsRequest {}).await?.units;
        let name = units.into_iter().find(|unit| unit.unit_id == UNIT).unwrap_or_default().profile;
        let profile = Profile::from_stored_toml(&custodian.ask(ShowProfileRequest { name }).await?.toml)
            .map_err(|mistakes| Failure::failed(mistakes.to_message()))?;
        Ok(Self { context, profile, system: clock::clock_and_random()? })
    }

    /// That of the first unit.
    pub(crate) const fn profile(&self) -> &Profile {
        &self.profile
    }

    pub(crate) fn connect_as(&self, role: Role) -> Result<Client, Failure> {
        Ok(Client::connect(&self.context, Some(role.name()))?)
    }

    pub(crate) async fn add_cameras(&self, unit: &str, officers: &[Wearer]) -> Result<(), Failure> {
        let custodian = self.connect_as(Role::Custodian)?;
        for (.., camera) in officers {
            let [device_id, unit_id, device_type, brand_model] =
                [*camera, unit, "bwc", "示例 A7 型"].map(str::to_owned);
            let device = Some(Device { device_id, unit_id, device_type, brand_model, ..Default::default() });
            custodian.ask(request!(AddDeviceRequest { device })).await?;
        }
        Ok(())
    }

    /// Registers the visit under this number, and answers with the items of its films.
    pub(crate) async fn register_visit_and_ingest_films(
        &self,
        number: u32,
        visit: &Visit,
    ) -> Result<Vec<Bytes>, Failure> {
        let recorder = self.connect_as(Role::Recorder)?;
        let station = self.connect_as(Role::Station)?;
        let [place, party, matter] = visit.words;
        let activity_id = format!("HD-{number:04}");
        let start = truncate_to_second(self.system.clock.wall()).plus_ms(-visit.hours_ago * HOUR_MS);
        let kind = words::profile_words(&self.profile).into_iter().find(|word| word.of == Of::Activity);
        let officer = |(name, card, _): Wearer| Officer { name: name.to_owned(), certificate: card.to_owned() };
        let activity = Activity {
            activity_id: activity_id.clone(),
            unit_id: visit.unit.to_owned(),
            kind: kind.map_or_else(|| "现场检查".to_owned(), |word| word.code),
            officers: visit.officers.map(officer).into(),
            place: place.to_owned(),
            started_unix_ms: start.0,
            matter: matter.to_owned(),
            party: party.to_owned(),
            ..Default::default()
        };
        recorder.ask(request!(OpenActivityRequest { activity: Some(activity) })).await?;
        let shots = visit.shots(start);
        let mut items = Vec::new();
        for (number, (shot, (officer, ..))) in (1..).zip(shots.iter().zip(visit.officers)) {
            let original = OriginalDescription {
                device_id: shot.camera.to_owned(),
                unit_id: visit.unit.to_owned(),
                file_name: format!("{matter}-{number}.mp4"),
                recorded_start_unix_ms: shot.start.0,
                recorded_end_unix_ms: shot.end().0,
                activity_id: activity_id.clone(),
                labels: if visit.is_untidy { BTreeMap::new() } else { self.required_labels(officer, visit) },
                media_type: "video".to_owned(),
                ..Default::default()
            };
            let data = shot.render_footage(&self.system).bytes.into();
            let asked = IngestOriginalRequest { original: Some(original), data, ..Default::default() };
            items.push(station.ask(asked).await?.item_id);
        }
        let moment = "activity_ended";
        let at_unix_ms = shots[1].end().0;
        recorder.ask(request!(SetMomentRequest { activity_id, moment, at_unix_ms })).await?;
        Ok(items)
    }

    pub(crate) async fn open_case_and_bind_items(
        &self,
        (id, title): (&str, &str),
        item_ids: Vec<Bytes>,
    ) -> Result<(), Failure> {
        let legal = self.connect_as(Role::Legal)?;
        legal.ask(request!(OpenCaseRequest { case_id: id, unit_id: UNIT, title })).await?;
        legal.ask(request!(BindCaseRequest { case_id: id, item_ids })).await?;
        Ok(())
    }

    /// Those that the profile asks for.
    fn required_labels(&self, officer: &str, visit: &Visit) -> BTreeMap<String, String> {
        let [_, party, matter] = visit.words;
        let required = || self.profile.labels.iter().flat_map(|labels| &labels.required);
        [("officer", officer), ("party", party), ("content", matter), ("inspect_content", matter)]
            .into_iter()
            .filter(|(name, _)| required().any(|label| label.name == *name))
            .map(|(name, value)| (name.to_owned(), value.to_owned()))
            .collect()
    }

    /// The legal office asks for a copy, and the inspector for a view, where the profile lets them.
    async fn submit_sample_request(
        &self,
        by: Role,
        reason: &str,
        items: &[Bytes],
    ) -> Result<Option<(RequestId, &ActRule)>, Failure> {
        let (act, wire) = if by == Role::Legal { (RequestAct::Copy, Act::Copy) } else { (RequestAct::View, Act::View) };
        let mut rules = self.profile.acts.get(&act).into_iter().flatten();
        let Some(rule) = rules.find(|rule| rule.requesters.contains(&by)) else { return Ok(None) };
        let mut fields: BTreeMap<_, _> = rule.fields.iter().map(|name| (name.clone(), "示例".to_owned())).collect();
        fields.insert("reason".to_owned(), reason.to_owned());
        fields.extend(rule.purpose.as_ref().map(|purpose| (PURPOSE.to_owned(), purpose.code.clone())));
        fields.extend(rule.recipients.first().map(|kind| (RECIPIENT_KIND.to_owned(), kind.name().to_owned())));
        let asked = SubmitRequestRequest { act: wire.into(), item_ids: items.to_vec(), fields, ..Default::default() };
        let id = self.connect_as(by)?.ask(asked).await?.request.unwrap_or_default().request_id;
        let id = id.parse().map_err(|error| {
            Failure::from_operation_and_cause(msg!("request-number-unreadable"), with_causes!(error))
        })?;
        Ok(Some((id, rule)))
    }

    /// Each office approves whose approval is still missing.
    async fn approve_by_all_offices(&self, request: RequestId, rule: &ActRule) -> Result<(), Failure> {
        let mut given = Vec::new();
        for role in [Role::UnitHead, Role::Approver, Role::Head] {
            let before = rule.approvers.describe_missing_approvals(&given).len();
            if rule.approvers.describe_missing_approvals(&[&given[..], &[role]].concat()).len() < before {
                self.connect_as(role)?.approve_request(request).await?;
                given.push(role);
            }
        }
        Ok(())
    }

    /// Answers when the recorder had the camera.
    async fn issue_camera_to_recorder(&self, (.., device_id): Wearer) -> Result<UnixMillis, Failure> {
        let issue = request!(IssueDeviceRequest { device_id, to: Role::Recorder.name() });
        self.connect_as(Role::Custodian)?.ask(issue).await?;
        self.connect_as(Role::Recorder)?.ask(request!(AnswerOfferRequest { device_id })).await?;
        Ok(self.system.clock.wall())
    }

    /// Docks the recorder's camera, with a visit that waits to be confirmed, and somebody's own stick. True if it is a film.
    async fn dock_camera_and_stick(
        &self,
        station: &StationFolder,
        (.., camera): Wearer,
        since: UnixMillis,
    ) -> Result<bool, Failure> {
        // The film is the recorder's only if it begins after the hand-over, and its name has whole seconds.
        let start = truncate_to_second(since).plus_ms(1000);
        let shot = Shot { camera, subject: Subject::Stall, angle: Angle::Close, start, seconds: DOCKED_SECONDS };
        let film = shot.render_footage(&self.system);
        station.create_and_start().await?;
        station.dock_card_and_wait(9, &[("家/DCIM/IMG_0001.mp4".to_owned(), film.bytes.clone())]).await?;
        // A film that ends after it was docked would tell of a wrong clock.
        let left_ms = shot.end().ms_since(self.system.clock.wall());
        tokio::time::sleep(Duration::from_millis(u64::try_from(left_ms).unwrap_or(0))).await;
        station.dock_card_and_wait(8, &[(station::film_path_on_card(camera, start, 1, true), film.bytes)]).await?;
        Ok(film.is_video)
    }
}

const fn truncate_to_second(time: UnixMillis) -> UnixMillis {
    UnixMillis(time.0 / 1000 * 1000)
}
