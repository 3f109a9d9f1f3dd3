//! The agency's own words for the cluster's codes. The cluster is asked once, when the first code is to be
//! told in Chinese. If the cluster cannot be asked, the words of the glossary are used.

use std::str::FromStr as _;
use std::sync::{LazyLock, OnceLock};

use strongroom_profile::words::{self, Of, looks_like_code};
use strongroom_proto::admin::{AgencyWords, Word};
use strongroom_types::Role;

type Ask = Box<dyn Fn() -> Vec<AgencyWords> + Send + Sync>;

static ASK: OnceLock<Ask> = OnceLock::new();
static TOLD: OnceLock<Agencies> = OnceLock::new();

/// Sets how to ask the cluster. A command talks to one cluster, so only the first call counts.
pub fn set_word_source(ask: impl Fn() -> Vec<AgencyWords> + Send + Sync + 'static) {
    let _ = ASK.set(Box::new(ask));
}

/// The word for a code of one of these kinds.
pub fn word_for_code(of: &[Of], code: &str, whose: &[&str]) -> Option<&'static str> {
    known_agencies().find_word(of, code, whose)
}

/// The agency's word for a role.
pub(super) fn word_for_role(name: &str) -> Option<&'static str> {
    Role::from_str(name).ok()?;
    word_for_code(&[Of::Role], name, &[])
}

/// The word for a code in a message, with or without quotes.
pub(super) fn word_for_maybe_quoted_code(text: &str) -> Option<&'static str> {
    let code = text.strip_prefix('"').and_then(|text| text.strip_suffix('"')).unwrap_or(text);
    // A word of one letter names nothing.
    (code.len() > 1 && looks_like_code(code)).then(|| word_for_code(&Of::ALL, code, &[]))?
}

fn known_agencies() -> &'static Agencies {
    static COMMON: LazyLock<Agencies> = LazyLock::new(|| Agencies::new(Vec::new()));
    ASK.get().map_or(&COMMON, |ask| TOLD.get_or_init(|| Agencies::new(ask())))
}

/// Every agency of a cluster.
struct Agencies(Vec<AgencyWords>);

impl Agencies {
    /// These, and the words of every agency.
    fn new(mut agencies: Vec<AgencyWords>) -> Self {
        let word = |word: words::Word| Word { of: word.of.name().to_owned(), code: word.code, words: word.words };
        agencies
            .push(AgencyWords { words: words::common_words().into_iter().map(word).collect(), ..Default::default() });
        Self(agencies)
    }

    /// The word of the agency that has one of the profiles or units in `whose`; else of any that has one.
    fn find_word(&self, of: &[Of], code: &str, whose: &[&str]) -> Option<&str> {
        let is_asked = |agency: &&AgencyWords| {
            !agency.profile.is_empty() && whose.contains(&agency.profile.as_str())
                || agency.unit_ids.iter().any(|unit| whose.contains(&unit.as_str()))
        };
        let all = || self.0.iter();
        // The last one is every agency.
        let asked: Vec<_> =
            if all().any(|agency| is_asked(&agency)) { all().filter(is_asked).collect() } else { all().collect() };
        let first = |of: &Of| {
            let is_it = |word: &&Word| word.of == of.name() && word.code == code;
            let mut words =
                asked.iter().filter_map(|agency| agency.words.iter().find(is_it)).map(|word| word.words.as_str());
            let first = words.next()?;
            // Offices that several agencies call differently have the glossary's word.
            (*of != Of::Role || words.all(|word| word == first)).then_some(first)
        };
        of.iter().find_map(first)
    }
}

#[cfg(test)]
mod tests {
    use strongroom_profile::Profile;

    use super::*;

    fn agency_words_from_toml(toml: &str, unit: &str) -> AgencyWords {
        let profile = Profile::from_toml(toml).expect("a profile");
        let word = |word: words::Word| Word { of: word.of.name().to_owned(), code: word.code, words: word.words };
        let words = words::profile_words(&profile).into_iter().map(word).collect();
        AgencyWords { profile: profile.name.to_string(), unit_ids: vec![unit.to_owned()], words }
    }

    #[test]
    fn each_agency_has_its_words_and_an_office_with_two_names_has_none() {
        let qidong = agency_words_from_toml(include_str!("../../../profiles/qidong-chengguan.toml"), "U1");
        let xiamen = agency_words_from_toml(include_str!("../../../profiles/xiamen-chengguan.toml"), "U2");
        let one = Agencies::new(vec![qidong.clone()]);
        let both = Agencies::new(vec![qidong, xiamen]);
        assert_eq!(one.find_word(&[Of::Role], "legal", &[]), Some("局法制科"));
        assert_eq!(both.find_word(&[Of::Role], "legal", &[]), None);
        assert_eq!(both.find_word(&[Of::Role], "legal", &["U2"]), Some("法制部门案审人员"));
        assert_eq!(both.find_word(&[Of::Label, Of::Cause], "battery_low", &["qidong-chengguan"]), Some("电量不足"));
        assert_eq!(one.find_word(&[Of::Trigger], "objection_complaint_petition", &[]), Some("异议、投诉、上访"));
        assert_eq!(one.find_word(&[Of::Trigger], "battery_low", &[]), None);
    }
}
