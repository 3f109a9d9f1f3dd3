//! A trial cluster for a first visit: the samples under a real regulation, two more squads, the case that the console's three
//! stories are about, and something in the inbox of every role.

use bytes::Bytes;
use strongroom_bootstrap::clock;
use strongroom_client::Failure;
use strongroom_profile::Profile;
use strongroom_proto::access::BeginViewRequest;
use strongroom_proto::admin::{AddUnitRequest, Unit};
use strongroom_proto::catalog::RestrictItemRequest;
use strongroom_proto::inbox::AskHelpRequest;
use strongroom_proto::inspection::TargetItemsRequest;
use strongroom_proto::request;
use strongroom_proto::request::GiveViewListRequest;
use strongroom_types::{Reason, Role, msg, time::DAY_MS};

use crate::folder::DevFolder;
use crate::footage::Subject;
use crate::samples::{self, Agency, HAN, MA, Visit, Wearer};

const PROFILE: &str = include_str!("../../../profiles/xiamen-chengguan.toml");
/// `console::screens::trial` knows a showroom by the number of this case, and searches for its party.
const CASE: (&str, &str) = ("城执罚〔示例〕160号", "果香水果摊占道经营案");
const STORY: Visit = Visit {
    seconds: 30,
    ..Visit::short(3, [HAN, MA], Subject::Stall, ["文昌街 6 号", "果香水果摊", "摊位占道检查"])
};
const SECOND_SQUAD: [Wearer; 2] = [("沈一舟", "12060003", "DSJ-0503"), ("方晓岚", "12060004", "DSJ-0508")];
const THIRD_SQUAD: [Wearer; 2] = [("高启明", "12060005", "DSJ-0611"), ("叶文静", "12060006", "DSJ-0615")];
/// The name of each further unit, and its visit.
const SQUADS: [(&str, Visit); 2] = [
    (
        "第二中队",
        Visit {
            unit: "U2",
            ..Visit::short(121, SECOND_SQUAD, Subject::Billboard, ["环湖路 3 号", "远景传媒公司", "广告牌安全检查"])
        },
    ),
    (
        "第三中队",
        Visit {
            unit: "U3",
            ..Visit::short(73, THIRD_SQUAD, Subject::Scaffold, ["北站路 20 号", "恒泰建筑公司", "工地围挡检查"])
        },
    ),
];
/// So many refusals of one person come to the auditor's inbox.
const REFUSALS: usize = 5;

/// The profile of a showroom that is made for it.
pub fn profiles() -> Vec<(Profile, String)> {
    let profile = Profile::from_toml(PROFILE).expect("the bundled profiles are checked by a test");
    vec![(profile, PROFILE.to_owned())]
}

/// Whether the cluster has the regulation that a showroom needs.
pub async fn has_needed_profile(cluster: &DevFolder) -> Result<bool, Failure> {
    let agency = Agency::new(cluster).await?;
    Ok(profiles().iter().any(|(profile, _)| profile.name == agency.profile().name))
}

/// Fills a cluster that [`has_needed_profile`] and has no items yet. False if random bytes had to stand in for the films.
pub async fn populate_cluster(cluster: &DevFolder) -> Result<bool, Failure> {
    let has_films = Box::pin(samples::add_to_cluster(cluster)).await?;
    let agency = Agency::new(cluster).await?;
    let story = agency.register_visit_and_ingest_films(100, &STORY).await?;
    agency.open_case_and_bind_items(CASE, story.clone()).await?;
    let viewer = Role::Legal.name();
    let until_unix_ms = clock::now()?.plus_ms(30 * DAY_MS).0;
    let list = request!(GiveViewListRequest { viewer, item_ids: story, document: CASE.0, until_unix_ms });
    agency.connect_as(Role::Custodian)?.ask(list).await?;
    let mut items = Vec::new();
    for (number, (full_name, visit)) in (101..).zip(&SQUADS) {
        let unit =
            request!(Unit { unit_id: visit.unit, full_name: *full_name, profile: agency.profile().name.to_string() });
        agency.connect_as(Role::Security)?.ask(request!(AddUnitRequest { unit })).await?;
        agency.add_cameras(visit.unit, &visit.officers).await?;
        items.push(agency.register_visit_and_ingest_films(number, visit).await?);
    }
    create_tasks_for_other_roles(&agency, &items[0], &items[1][1]).await?;
    Ok(has_films)
}

/// Gives work to the roles whom the visits and requests have given none.
async fn create_tasks_for_other_roles(
    agency: &Agency,
    complained_of: &[Bytes],
    doubtful: &Bytes,
) -> Result<(), Failure> {
    let item_ids = complained_of.to_vec();
    let complaint = "投诉〔示例〕7号";
    let reason = "当事人反映未出示执法证件";
    agency.connect_as(Role::Inspector)?.ask(request!(TargetItemsRequest { item_ids, complaint, reason })).await?;
    let item_id = doubtful.clone();
    let kind = "suspected-secret";
    let reason = "画面可能拍到涉密图纸";
    agency.connect_as(Role::Legal)?.ask(request!(RestrictItemRequest { item_id, kind, reason })).await?;
    for (to, text) in [
        (Role::Security, "第三中队下周来一名新队员，请为其登记"),
        (Role::Ops, "下月增配二十台记录仪，请确认存储空间够用"),
    ] {
        agency.connect_as(Role::UnitHead)?.ask(request!(AskHelpRequest { to: to.name(), text })).await?;
    }
    let curious = agency.connect_as(Role::Ops)?;
    for _ in 0..REFUSALS {
        let view = request!(BeginViewRequest { item_id: complained_of[0].clone(), reason: "想看看" });
        match curious.ask(view).await.map_err(Failure::from) {
            Err(refused) if refused.reason() == Some(Reason::RoleNotAllowed) => {}
            Err(other) => return Err(other),
            Ok(_) => return Err(Failure::failed(msg!("dev-showroom-view-not-refused"))),
        }
    }
    Ok(())
}
