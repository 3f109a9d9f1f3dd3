//! What the console asks for its inbox and its search page, as somebody of the whole agency.

use anyhow::{Result, ensure};
use strongroom_client::Client;
use strongroom_proto::{
    inbox::ListInboxRequest,
    search::{CountItemsRequest, SearchItemsRequest},
};

use super::{DAY_MS, agency};

const PAGE_ROWS: usize = 50;

#[derive(Clone, Copy)]
pub(super) enum Search {
    Everything,
    Party,
    Pinyin,
    Initials,
    TwoWords,
    CommonWord,
    UnitAndWeek,
    Case,
    Days,
    Inbox,
}

pub(super) const ALL: [(&str, Search); 10] = [
    ("catalogue_search_all_p99_ms", Search::Everything),
    ("catalogue_search_party_p99_ms", Search::Party),
    ("catalogue_search_pinyin_p99_ms", Search::Pinyin),
    ("catalogue_search_initials_p99_ms", Search::Initials),
    ("catalogue_search_two_words_p99_ms", Search::TwoWords),
    ("catalogue_search_common_word_p99_ms", Search::CommonWord),
    ("catalogue_search_unit_and_week_p99_ms", Search::UnitAndWeek),
    ("catalogue_search_case_p99_ms", Search::Case),
    ("catalogue_day_bars_p99_ms", Search::Days),
    ("catalogue_inbox_p99_ms", Search::Inbox),
];

impl Search {
    /// Looks for this item, until a page is full or the search ends.
    pub(super) async fn search_for_item(self, legal: &Client, item: u64) -> Result<()> {
        let camera = agency::device_number_of_item(item);
        let start = agency::item_start_time(item).0;
        let (party, pinyin) = agency::party_name(item);
        let initials = |pinyin: &[&str]| pinyin.iter().map(|syllable| &syllable[..1]).collect::<String>();
        let words = |text| SearchItemsRequest { text, ..Default::default() };
        let request = match self {
            Self::Everything => SearchItemsRequest::default(),
            Self::Party => words(party),
            Self::Pinyin => words(pinyin.concat()),
            Self::Initials => words(initials(&pinyin)),
            Self::TwoWords => {
                SearchItemsRequest { officer: initials(&agency::officer_name(camera).1), ..words(pinyin[..2].concat()) }
            }
            Self::CommonWord => words("canyin".to_owned()),
            Self::UnitAndWeek => SearchItemsRequest {
                unit_id: agency::unit_id_of_device(camera),
                from_unix_ms: Some(start - 6 * DAY_MS),
                to_unix_ms: Some(start + DAY_MS),
                ..words(initials(&pinyin[..2]))
            },
            Self::Case => SearchItemsRequest { case_id: agency::case_id_of_item(item), ..Default::default() },
            Self::Days => {
                let days =
                    legal.ask(CountItemsRequest { last_day_unix_ms: Some(start), ..Default::default() }).await?.days;
                ensure!(days.last().is_some_and(|day| day.items > 0), "its day has no items");
                return Ok(());
            }
            Self::Inbox => return Ok(legal.ask(ListInboxRequest {}).await.map(drop)?),
        };
        let found = legal.list(request, PAGE_ROWS).await?.rows;
        ensure!(found.len() == PAGE_ROWS || found.iter().any(|hit| hit.started_unix_ms == start), "it is not found");
        Ok(())
    }
}
