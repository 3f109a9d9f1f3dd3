//! Principals, units, devices and profiles.

use strongroom_custody::registers::signature::is_supported_signing_key;
use strongroom_custody::{
    base::check::all_rows,
    registers::{
        access::{PRINCIPALS, PrincipalRow},
        equipment::{DEVICES, DeviceAsset, DeviceRow},
        unit::{self, FormerName, UNITS, UnitRow},
    },
    rulebook::in_force::{PROFILES, ProfileRow, newest_profile},
};
use strongroom_net::pki::{hash_for_keyless_principal, public_key_of_certificate, usable_key_hash};
use strongroom_profile::{Profile, equipment::DeviceType, words};
use strongroom_proto::admin::{FormerName as WireName, *};
use strongroom_types::ProfileName;
use strongroom_types::ToMessage as _;

use super::prelude::*;

service! { admin_service_server::AdminService, caller, asked;
    register_principal(RegisterPrincipalRequest) => {
        let command = parse_registration_command(&asked)?;
        Response { principal: Some(commit_and_show_principal(&caller, command.principal.clone(), command).await?) }
    };
    register_people(RegisterPeopleRequest) records RegisterPeople {
        people: asked.people.into_iter().map(parse_listed_principal).collect::<Result<_, _>>()?,
    };
    rotate_principal(RotatePrincipalRequest) => {
        let id = parse_principal_id(&asked.principal_id)?;
        let roles = PRINCIPALS.read(&*caller.rows_without_access_check().await?, &id)?.map(|row| row.roles).unwrap_or_default();
        let key = checked_certificate_key_hash(&asked.certificate, &roles)?;
        let command = RotatePrincipal { principal: id.clone(), key };
        Response { principal: Some(commit_and_show_principal(&caller, id, command).await?) }
    };
    revoke_principal(RevokePrincipalRequest) => {
        let id = parse_principal_id(&asked.principal_id)?;
        let command = RevokePrincipal { principal: id.clone(), reason: asked.reason };
        Response { principal: Some(commit_and_show_principal(&caller, id, command).await?) }
    };
    list_principals(ListPrincipalsRequest) => caller.read_authorized(Act::PrincipalList, asked, list_principals).await?;
    add_unit(AddUnitRequest) records parse_add_unit_command(asked.unit)?;
    list_units(ListUnitsRequest) => caller.read_authorized(Act::UnitList, asked, list_units).await?;
    show_unit(ShowUnitRequest) => caller.read_authorized(Act::UnitList, convert::parse_text("unit_id", &asked.unit_id)?, show_unit).await?;
    add_device(AddDeviceRequest) records parse_add_device_command(asked.device)?;
    list_devices(ListDevicesRequest) => caller.read_authorized(Act::DeviceList, asked, list_devices).await?;
    show_profile(ShowProfileRequest) => {
        caller.read_authorized(Act::ProfileShow, convert::parse_text("name", &asked.name)?, show_profile).await?
    };
    list_profiles(ListProfilesRequest) => caller.read_authorized(Act::ProfileShow, asked, list_profiles).await?;
    list_words(ListWordsRequest) => caller.read_authorized(Act::UnitList, asked, list_agency_vocabularies).await?;
}

/// Commits a command about a principal, and returns the principal's state afterwards.
async fn commit_and_show_principal(
    caller: &Caller,
    id: PrincipalId,
    command: impl Into<Command>,
) -> Result<Principal, Stop> {
    caller.commit_for_record_seq(command).await?;
    let row = PRINCIPALS.read(&*caller.rows_without_access_check().await?, &id)?;
    Ok(principal_to_wire(&row.ok_or_else(|| Refusal::not_found(msg!("the-principal", principal = id)))?))
}

fn list_principals(look: &ReadContext<'_>, _: ListPrincipalsRequest) -> Result<ListPrincipalsResponse, Stop> {
    let mut principals = Vec::new();
    for row in all_rows(&PRINCIPALS, look.rows)? {
        let card = strongroom_custody::organisation::register::OFFICER_NUMBERS.read(look.rows, &row.id)?;
        principals.push(Principal { officer_number: Some(card.unwrap_or_default()), ..principal_to_wire(&row) });
    }
    Ok(ListPrincipalsResponse { principals })
}

fn list_units(look: &ReadContext<'_>, _: ListUnitsRequest) -> Result<ListUnitsResponse, Stop> {
    let units = all_rows(&UNITS, look.rows)?;
    Ok(ListUnitsResponse { units: units.iter().map(|row| unit_to_wire(look.rows, row)).collect::<Result<_, _>>()? })
}

fn list_devices(look: &ReadContext<'_>, _: ListDevicesRequest) -> Result<ListDevicesResponse, Stop> {
    let devices = all_rows(&DEVICES, look.rows)?;
    let own = devices.iter().filter(|device| look.principal.covers_unit(&device.unit));
    Ok(ListDevicesResponse { devices: own.map(device_to_wire).collect() })
}

fn show_profile(look: &ReadContext<'_>, name: ProfileName) -> Result<ShowProfileResponse, Stop> {
    let (version, row) = newest_profile(look.rows, &name)?;
    Ok(ShowProfileResponse { name: name.to_string(), version: version_to_u32(version), toml: row.toml.clone() })
}

fn profile_names(rows: &dyn Rows) -> Result<Vec<ProfileName>, Stop> {
    let rows: Vec<ProfileRow> = all_rows(&PROFILES, rows)?;
    let mut names: Vec<_> = rows.into_iter().map(|row| row.profile.name).collect();
    names.dedup();
    Ok(names)
}

fn list_agency_vocabularies(look: &ReadContext<'_>, _: ListWordsRequest) -> Result<ListWordsResponse, Stop> {
    let units = all_rows(&UNITS, look.rows)?;
    let agency = |name: &ProfileName| {
        let (_, row) = newest_profile(look.rows, name)?;
        let word = |word: words::Word| Word { of: word.of.name().to_owned(), code: word.code, words: word.words };
        let own = units.iter().filter(|unit| unit.profile == *name).map(|unit| &unit.id);
        Ok(AgencyWords {
            profile: name.to_string(),
            unit_ids: to_strings(own),
            words: words::profile_words(&row.profile).into_iter().map(word).collect(),
        })
    };
    Ok(ListWordsResponse { agencies: profile_names(look.rows)?.iter().map(agency).collect::<Result<_, Stop>>()? })
}

fn list_profiles(look: &ReadContext<'_>, _: ListProfilesRequest) -> Result<ListProfilesResponse, Stop> {
    let summary = |name: &ProfileName| {
        let (version, row) = newest_profile(look.rows, name)?;
        let text = row.profile.regulation.as_ref();
        Ok(ProfileSummary {
            name: name.to_string(),
            version: version_to_u32(version),
            floor: minimum_retention_text(&row.profile),
            regulation: text.map(|text| text.title.clone()).unwrap_or_default(),
            regulation_number: text.and_then(|text| text.number.clone()).unwrap_or_default(),
            effective_on: text.and_then(|text| text.effective).map(|day| day.to_string()).unwrap_or_default(),
            agency: row.profile.agency.clone(),
        })
    };
    Ok(ListProfilesResponse { profiles: profile_names(look.rows)?.iter().map(summary).collect::<Result<_, Stop>>()? })
}

fn minimum_retention_text(profile: &Profile) -> String {
    profile.floor.as_ref().map_or_else(|| "unspecified".to_owned(), |floor| format!("P{}M", floor.months))
}

/// Narrows a profile version to `u32`. A version counts the activations of one regulation.
pub(super) fn version_to_u32(version: u64) -> u32 {
    u32::try_from(version).unwrap_or(u32::MAX)
}

fn parse_registration_command(asked: &RegisterPrincipalRequest) -> Result<RegisterPrincipal, Refusal> {
    let roles: Vec<Role> =
        asked.roles.iter().map(|role| convert::parse_text("roles", role)).collect::<Result<_, _>>()?;
    Ok(RegisterPrincipal {
        principal: convert::parse_text("principal_id", &asked.principal_id)?,
        key: if asked.passkey_only && asked.certificate.is_empty() {
            hash_for_keyless_principal(&asked.principal_id)
        } else {
            checked_certificate_key_hash(&asked.certificate, &roles)?
        },
        roles,
        unit: convert::parse_optional_text("unit_id", &asked.unit_id)?,
    })
}

fn parse_listed_principal(
    ListedPerson { principal_id, roles, unit_id, officer_number }: ListedPerson,
) -> Result<(RegisterPrincipal, String), Refusal> {
    let asked = RegisterPrincipalRequest { principal_id, roles, unit_id, passkey_only: true, ..Default::default() };
    Ok((parse_registration_command(&asked)?, officer_number))
}

/// Refuses a key that cannot connect, or that cannot sign what these roles sign with a certificate.
fn checked_certificate_key_hash(certificate: &Bytes, roles: &[Role]) -> Result<KeyHash, Refusal> {
    let invalid = |error: Message| Refusal::invalid(msg!("certificate-field-invalid", error));
    let key = usable_key_hash(certificate).map_err(|error| invalid(error.to_message()))?;
    let signs = roles.iter().any(|role| role.is_person() && role.is_privileged());
    if signs && !public_key_of_certificate(certificate).is_ok_and(|public| is_supported_signing_key(&public)) {
        return Err(invalid(msg!("certificate-key-cannot-sign")));
    }
    Ok(key)
}

fn parse_principal_id(text: &str) -> Result<PrincipalId, Refusal> {
    convert::parse_text("principal_id", text)
}

fn parse_add_unit_command(asked: Option<Unit>) -> Result<AddUnit, Refusal> {
    let asked = convert::require_field("unit", asked)?;
    Ok(AddUnit {
        unit: convert::parse_text("unit.unit_id", &asked.unit_id)?,
        full_name: asked.full_name,
        profile: convert::parse_text("unit.profile", &asked.profile)?,
    })
}

fn parse_add_device_command(asked: Option<Device>) -> Result<AddDevice, Refusal> {
    let asked = convert::require_field("device", asked)?;
    let kinds = || Joint::Comma.join_terms(DeviceType::ALL.map(DeviceType::name));
    let device_type = DeviceType::from_name(&asked.device_type).ok_or_else(|| {
        Refusal::invalid(msg!(
            "device-type-field-unknown",
            device_type = Message::quoted(&asked.device_type),
            choices = kinds()
        ))
    })?;
    Ok(AddDevice {
        device: convert::parse_text("device.device_id", &asked.device_id)?,
        unit: convert::parse_text("device.unit_id", &asked.unit_id)?,
        device_type,
        brand_model: asked.brand_model,
        asset: optional_device_asset(
            asked.asset_no,
            asked.accessories,
            convert::parse_optional_text("device.custodian", &asked.custodian)?,
        ),
    })
}

/// The first entries of a device's register; none if no field is given.
fn optional_device_asset(asset_no: String, accessories: String, custodian: Option<PrincipalId>) -> Option<DeviceAsset> {
    let asset = DeviceAsset { asset_no, accessories, custodian };
    (asset != DeviceAsset::default()).then_some(asset)
}

fn principal_to_wire(row: &PrincipalRow) -> Principal {
    Principal {
        principal_id: row.id.to_string(),
        key_hash: row.key.into(),
        roles: to_strings(&row.roles),
        unit_id: text_or_empty(row.unit.as_ref()),
        revoked: row.revoked_at.is_some(),
        officer_number: None,
    }
}

fn unit_to_wire(rows: &dyn Rows, row: &UnitRow) -> Result<Unit, Stop> {
    let end = row.ended.as_ref();
    Ok(Unit {
        unit_id: row.id.to_string(),
        full_name: row.full_name.clone(),
        profile: row.profile.to_string(),
        agency: newest_profile(rows, &row.profile)?.1.profile.agency.clone(),
        from_unix_ms: row.from.map(|from| from.0),
        ended_unix_ms: end.map(|end| end.at.0),
        successor_ids: end.map_or_else(Vec::new, |end| to_strings(&end.successors)),
    })
}

fn show_unit(look: &ReadContext<'_>, id: UnitId) -> Result<ShowUnitResponse, Stop> {
    let rows = look.rows;
    let former =
        |name: FormerName| WireName { full_name: name.name, until_unix_ms: name.until.0, record_seq: name.seq.0 };
    Ok(ShowUnitResponse {
        unit: Some(unit_to_wire(rows, &unit::read_live_or_ended(rows, &id)?)?),
        former_names: unit::former_names(rows, &id)?.into_iter().map(former).collect(),
        former_unit_ids: unit::former_units(rows, &id)?.iter().map(ToString::to_string).collect(),
    })
}

fn device_to_wire(row: &DeviceRow) -> Device {
    let asset = row.asset.clone().unwrap_or_default();
    Device {
        device_id: row.id.to_string(),
        unit_id: row.unit.to_string(),
        device_type: row.device_type.name().to_owned(),
        brand_model: row.brand_model.clone(),
        asset_no: asset.asset_no,
        accessories: asset.accessories,
        custodian: text_or_empty(asset.custodian.as_ref()),
    }
}
