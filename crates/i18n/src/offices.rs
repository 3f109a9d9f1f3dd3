//! The Chinese names of offices, and the roles that they stand for.

use strongroom_types::Role;

use crate::chinese;

/// Other names of offices.
pub const OFFICES: [(&str, &str); 20] = [
    ("记录人员", "recorder"),
    ("采集工作站", "station"),
    ("管理员", "custodian"),
    ("设备管理员", "custodian"),
    ("记录仪管理员", "custodian"),
    ("法制科", "legal"),
    ("局法制科", "legal"),
    ("案审人员", "legal"),
    ("法制机构", "legal"),
    ("授权负责人", "approver"),
    ("授权的负责人", "approver"),
    ("主管负责人", "approver"),
    ("局主要领导", "head"),
    ("局长", "head"),
    ("督察", "inspector"),
    ("执法协调科", "inspector"),
    ("局办公室", "inspector"),
    ("单位负责人", "unit-head"),
    ("部门主要负责人", "unit-head"),
    ("保密员", "secrecy"),
];

/// The role of an office, by its own words or by those that an agency has for it, such as 城管执法人员: of the words that stand in
/// them, the longest.
pub fn guess_role_from_office_name(said: &str) -> Option<&'static str> {
    let ours = Role::ALL.map(|role| (chinese::word_for_option_value(role.name()), role.name()));
    let named = ours.into_iter().chain(OFFICES).filter(|(words, _)| said.contains(words));
    named.max_by_key(|(words, _)| words.len()).map(|(_, role)| role)
}
