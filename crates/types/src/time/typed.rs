//! Times as people type them. Every character is accounted for, and what has two readings is refused.
//!
//! ```text
//!  text    date [weekday] [clock [zone]]  |  clock  |  month
//!  date    2026-01-05  2026/1/5  2026.1.5  20260105  2026年1月5日  二〇二六年一月五号  1月5日  昨天
//!  clock   8:30  08:30:15.250  T083015  下午2时30分  晚上八点半  8:30 PM  24时
//!  zone    Z  +08:00  +0800  北京时间
//! ```

use jiff::civil::{Date, Weekday};

use super::{TimeError, UnixMillis};
use crate::text;
use crate::time::{CHINA_MS, DAY_MS, HOUR_MS};

/// No time is longer.
const CHARS_MAX: usize = 80;
const NUMERALS: &str = "〇一二三四五六七八九";

/// A typed time, by its first instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TypedTime {
    Month(UnixMillis),
    Day(UnixMillis),
    Instant(UnixMillis),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flaw {
    Unknown,
    Impossible,
    Approximate,
    Range,
    Ambiguous,
    OtherWeekday,
}

impl TypedTime {
    /// Reads a time in Beijing, unless it names a zone. With `now`, the year or the whole date may be left out.
    pub fn parse(typed: &str, now: Option<UnixMillis>) -> Result<Self, TimeError> {
        // Windows puts marks of direction into the dates that it shows.
        let seen = typed.chars().filter(|letter| !text::is_invisible(*letter)).take(CHARS_MAX + 1);
        let plain: String = seen.map(|letter| text::to_half_width(letter).to_ascii_uppercase()).collect();
        let today = now.and_then(UnixMillis::to_beijing_datetime).map(|now| now.date());
        let read = if plain.chars().count() > CHARS_MAX {
            Err(Flaw::Unknown)
        } else {
            Cursor(plain.trim()).parse_entire_input(today)
        };
        read.map_err(|flaw| TimeError { text: typed.chars().take(CHARS_MAX).collect(), flaw })
    }

    /// The first instant after it: a day or a month that ends a period counts whole.
    #[must_use]
    pub fn end(self) -> UnixMillis {
        match self {
            Self::Month(start) => start.plus_months_rounded_up(1),
            Self::Day(start) => start.plus_ms(DAY_MS),
            Self::Instant(at) => at,
        }
    }
}

/// The text that is still to be read.
#[derive(Clone, Copy)]
struct Cursor<'a>(&'a str);

impl Cursor<'_> {
    fn parse_entire_input(mut self, today: Option<Date>) -> Result<TypedTime, Flaw> {
        if ["许", "左右", "约", "前后"].iter().any(|word| self.0.contains(word)) {
            return Err(Flaw::Approximate);
        }
        if ["至", "到", "~", "—"].iter().any(|word| self.0.contains(word)) {
            return Err(Flaw::Range);
        }
        self.consume_any_word(&["北京时间"]);
        let midnight = |date: Date| UnixMillis::from_beijing_datetime(date.into()).ok_or(Flaw::Impossible);
        let mut rest = self;
        if let Some((year, month)) = rest.parse_year_and_month()
            && rest.0.is_empty()
        {
            return midnight(checked_date(year, month, 1)?).map(TypedTime::Month);
        }
        let is_in_figures = self.0.is_ascii() && !self.0.contains('/');
        let said = self.parse_or_backtrack(|rest| rest.parse_date(today)).transpose()?;
        let date = said.or(today).ok_or(Flaw::Unknown)?;
        self.consume_any_word(&[","]);
        if self.parse_or_backtrack(Self::parse_weekday).is_some_and(|weekday| weekday != date.weekday()) {
            return Err(Flaw::OtherWeekday);
        }
        if self.0.is_empty() && said.is_some() {
            return midnight(date).map(TypedTime::Day);
        }
        let is_iso = self.consume_any_word(&["T"]).is_some();
        let (clock_ms, has_seconds) = self.parse_time_of_day(is_iso)?;
        let zone_ms = self.parse_zone_offset_ms(is_iso || has_seconds && is_in_figures)?;
        if !is_iso && -zone_ms > clock_ms {
            // `08:30:00-09:00` may end half an hour later.
            return Err(Flaw::Range);
        }
        if !self.0.trim().is_empty() {
            return Err(Flaw::Unknown);
        }
        Ok(TypedTime::Instant(midnight(date)?.plus_ms(clock_ms + CHINA_MS - zone_ms)))
    }

    fn parse_year_and_month(&mut self) -> Option<(i64, i64)> {
        let year = self.parse_year()?;
        let is_chinese = self.consume_any_word(&["年", "-", "/", "."])? == "年";
        let month = self.parse_number_below_100()?;
        (!is_chinese || self.consume_any_word(&["月份", "月"]).is_some()).then_some((year, month))
    }

    fn parse_date(&mut self, today: Option<Date>) -> Option<Result<Date, Flaw>> {
        if let Some(word) = self.consume_any_word(&["前天", "昨天", "昨日", "今天", "今日", "明天"]) {
            let days = match word {
                "前天" => -2,
                "昨天" | "昨日" => -1,
                "明天" => 1,
                _ => 0,
            };
            return Some(today?.checked_add(jiff::Span::new().days(days)).map_err(|_| Flaw::Impossible));
        }
        if let Some(all) = self.parse_or_backtrack(|rest| rest.parse_digits(8..=8)) {
            return Some(checked_date(all / 10_000, all / 100 % 100, all % 100));
        }
        let in_figures = |rest: &mut Self| {
            let year = rest.parse_digits(4..=4)?;
            let separator = rest.consume_any_word(&["-", "/", "."])?;
            let month = rest.parse_digits(1..=2)?;
            rest.consume_any_word(&[separator])?;
            Some(checked_date(year, month, rest.parse_digits(1..=2)?))
        };
        self.parse_or_backtrack(in_figures).or_else(|| {
            let year = self.parse_or_backtrack(|rest| {
                let year = rest.parse_year()?;
                rest.consume_any_word(&["年"])?;
                Some(year)
            });
            let is_implied = year.is_none();
            let year = year.or_else(|| Some(today?.year().into()))?;
            let (month, _, day, _) = (
                self.parse_number_below_100()?,
                self.consume_any_word(&["月"])?,
                self.parse_number_below_100()?,
                self.consume_any_word(&["日", "号"])?,
            );
            // In January, 12月31日 is hardly the one to come.
            (!is_implied || month - i64::from(today?.month()) <= 6).then(|| checked_date(year, month, day))
        })
    }

    fn parse_weekday(&mut self) -> Option<Weekday> {
        const DAYS: [&str; 8] = ["一", "二", "三", "四", "五", "六", "日", "天"];
        let is_bracketed = self.consume_any_word(&["("]).is_some();
        self.consume_any_word(&["星期", "周", "礼拜"])?;
        let day = self.consume_any_word(&DAYS)?;
        if is_bracketed {
            self.consume_any_word(&[")"])?;
        }
        let offset = (0..).zip(DAYS).find(|(_, known)| *known == day)?.0;
        Weekday::from_monday_zero_offset(i8::min(offset, 6)).ok()
    }

    /// Milliseconds since midnight, and whether seconds were given.
    fn parse_time_of_day(&mut self, is_iso: bool) -> Result<(i64, bool), Flaw> {
        let before = self.consume_any_word(&[
            "凌晨", "清晨", "早晨", "早上", "上午", "中午", "下午", "傍晚", "晚上", "夜里", "夜间", "晚",
        ]);
        let mut read = self
            .parse_or_backtrack(Self::parse_time_with_colons)
            .or_else(|| self.parse_or_backtrack(Self::parse_time_in_words));
        if is_iso && read.is_none() {
            read = self.parse_or_backtrack(Self::parse_time_without_colons);
        }
        let (hour, minute, second_ms) = read.ok_or(Flaw::Unknown)?;
        let hour = match (before.or_else(|| self.consume_any_word(&["AM", "PM", "上午", "下午"])), hour) {
            (Some("AM" | "凌晨"), 12) => 0,
            (None, _)
            | (Some("AM" | "上午" | "早上" | "早晨" | "清晨"), 0..=11)
            | (Some("凌晨"), 0..=6)
            | (Some("中午"), 11..=14)
            | (Some("PM" | "下午"), 12..=23)
            | (Some("傍晚" | "晚上" | "晚" | "夜里" | "夜间"), 17..=24) => hour,
            (Some("中午"), 1..=2)
            | (Some("PM" | "下午"), 1..=11)
            | (Some("傍晚" | "晚上" | "晚"), 5..=11)
            | (Some("夜里" | "夜间"), 7..=11) => hour + 12,
            // 上午12时 is noon to people and midnight to Windows. 晚上1点 may be of the next day.
            (Some(_), _) => return Err(Flaw::Ambiguous),
        };
        let ms = hour * HOUR_MS + minute * 60_000 + second_ms.unwrap_or(0);
        if minute > 59 || second_ms >= Some(60_000) || ms > DAY_MS {
            return Err(Flaw::Impossible);
        }
        Ok((ms, second_ms.is_some()))
    }

    fn parse_time_with_colons(&mut self) -> Option<(i64, i64, Option<i64>)> {
        let hour = self.parse_digits(1..=2)?;
        self.consume_any_word(&[":"])?;
        let minute = self.parse_digits(1..=2)?;
        let second =
            self.parse_or_backtrack(|rest| rest.consume_any_word(&[":"]).and_then(|_| rest.parse_digits(1..=2)));
        Some((hour, minute, second.map(|second| second * 1000 + self.parse_fraction_ms())))
    }

    /// The basic format of ISO 8601.
    fn parse_time_without_colons(&mut self) -> Option<(i64, i64, Option<i64>)> {
        if let Some(all) = self.parse_or_backtrack(|rest| rest.parse_digits(6..=6)) {
            return Some((all / 10_000, all / 100 % 100, Some(all % 100 * 1000 + self.parse_fraction_ms())));
        }
        let all = self
            .parse_or_backtrack(|rest| rest.parse_digits(4..=4))
            .or_else(|| Some(self.parse_digits(2..=2)? * 100))?;
        Some((all / 100, all % 100, None))
    }

    fn parse_time_in_words(&mut self) -> Option<(i64, i64, Option<i64>)> {
        let hour = self.parse_number_below_100()?;
        self.consume_any_word(&["点钟", "点", "时"])?;
        let with = |unit| {
            move |rest: &mut Self| {
                let number = rest.parse_number_below_100()?;
                rest.consume_any_word(&[unit])?;
                Some(number)
            }
        };
        let minute = self.parse_or_backtrack(with("分"));
        let second = minute.and_then(|_| self.parse_or_backtrack(with("秒")));
        let minute = minute.or_else(|| {
            self.consume_any_word(&["半", "一刻", "三刻"]).map(|part| match part {
                "一刻" => 15,
                "半" => 30,
                _ => 45,
            })
        });
        // 8点30 is clear. 8点5 may be half past.
        let is_long = self.0.trim().chars().nth(1).is_some() || self.0.contains('十');
        let minute = minute.or_else(|| {
            self.parse_or_backtrack(|rest| {
                let minute = rest.parse_number_below_100()?;
                if is_long && rest.0.is_empty() { Some(minute) } else { None }
            })
        });
        self.consume_any_word(&["整"]);
        Some((hour, minute.unwrap_or(0), second.map(|second| second * 1000)))
    }

    fn parse_fraction_ms(&mut self) -> i64 {
        let Some(rest) = self.0.strip_prefix(['.', ',']) else { return 0 };
        let (digits, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        if !digits.is_empty() {
            self.0 = rest;
        }
        digits.bytes().chain([b'0'; 3]).take(3).fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0'))
    }

    /// Milliseconds east of Greenwich. People write a period as `08:30-09:00`, so only a program's form has a zone in the west.
    fn parse_zone_offset_ms(&mut self, is_of_a_program: bool) -> Result<i64, Flaw> {
        let is_universal = self.consume_any_word(&["Z", "UTC", "GMT"]).is_some();
        let Some(sign) = self.consume_any_word(&["+", "-"]) else {
            if is_universal {
                return Ok(0);
            }
            self.consume_any_word(&["北京时间", "(北京时间)"]);
            return Ok(CHINA_MS);
        };
        let read = self
            .parse_or_backtrack(Self::parse_time_with_colons)
            .or_else(|| self.parse_or_backtrack(Self::parse_time_without_colons));
        // In a roster, `01:30+1` is on the next day.
        let read = read.or_else(|| {
            let hours = self.parse_digits(1..=1)?;
            if is_universal { Some((hours, 0, None)) } else { None }
        });
        let zone_ms = match (sign, read) {
            ("+", Some((hours @ ..=14, minutes @ (0 | 30 | 45), None))) => hours * HOUR_MS + minutes * 60_000,
            ("+", _) => return Err(Flaw::Unknown),
            (_, Some((hours @ ..=12, minutes @ (0 | 30), None))) if is_of_a_program || is_universal => {
                -hours * HOUR_MS - minutes * 60_000
            }
            _ => return Err(Flaw::Range),
        };
        // The name of the zone, as Java and RFC 9557 add it, says no more than the offset.
        if self.0.starts_with('[') && self.0.ends_with(']') {
            self.0 = "";
        }
        Ok(zone_ms)
    }

    fn parse_year(&mut self) -> Option<i64> {
        self.parse_or_backtrack(|rest| rest.parse_digits(4..=4))
            .or_else(|| (0..4).try_fold(0, |year, _| Some(year * 10 + self.parse_chinese_digit()?)))
    }

    /// A number below 100: `5`, `05`, `五`, `零五`, `十五`, `二十五`, `廿五`.
    fn parse_number_below_100(&mut self) -> Option<i64> {
        self.parse_or_backtrack(|rest| rest.parse_digits(1..=2)).or_else(|| {
            let first = self.parse_chinese_digit();
            let tens = match (first, self.consume_any_word(&["十", "廿", "卅"])) {
                (Some(0), None) => return self.parse_chinese_digit().or(first),
                (_, None) => return first,
                (None, Some("廿")) => 2,
                (None, Some("卅")) => 3,
                (None | Some(1..), Some("十")) => first.unwrap_or(1),
                (_, Some(_)) => return None,
            };
            Some(
                tens * 10
                    + self.parse_or_backtrack(|rest| rest.parse_chinese_digit().filter(|ones| *ones > 0)).unwrap_or(0),
            )
        })
    }

    fn parse_chinese_digit(&mut self) -> Option<i64> {
        let mut letters = self.0.trim_start().chars();
        let letter = match letters.next()? {
            '零' | '○' | 'O' | 'Ο' => '〇',
            '两' => '二',
            letter => letter,
        };
        let (value, _) = (0..).zip(NUMERALS.chars()).find(|(_, known)| *known == letter)?;
        self.0 = letters.as_str();
        Some(value)
    }

    /// A whole run of digits, if it has such a length.
    fn parse_digits(&mut self, lengths: std::ops::RangeInclusive<usize>) -> Option<i64> {
        let rest = self.0.trim_start();
        let (digits, rest) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        self.0 = rest;
        if lengths.contains(&digits.len()) { digits.parse().ok() } else { None }
    }

    /// The first of these words that comes next.
    fn consume_any_word<'w>(&mut self, words: &[&'w str]) -> Option<&'w str> {
        let (word, rest) = words.iter().find_map(|word| Some((*word, self.0.trim_start().strip_prefix(word)?)))?;
        self.0 = rest;
        Some(word)
    }

    /// Reads nothing where `read` fails.
    fn parse_or_backtrack<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        let mut rest = *self;
        read(&mut rest).inspect(|_| *self = rest)
    }
}

fn checked_date(year: i64, month: i64, day: i64) -> Result<Date, Flaw> {
    let date = || Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok();
    date().ok_or(Flaw::Impossible)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse_and_format(typed: &str) -> Result<String, Flaw> {
        match TypedTime::parse(typed, UnixMillis::from_rfc_3339("2026-01-06T00:10:00+08:00"))
            .map_err(|error| error.flaw)?
        {
            TypedTime::Month(at) => Ok(format!("{:.7}", at.to_string())),
            TypedTime::Day(at) => Ok(format!("{:.10}", at.to_string())),
            TypedTime::Instant(at) => Ok(at.to_string().replace(".000", "").replace("+08:00", "")),
        }
    }

    #[test]
    fn what_offices_and_programs_write_is_read_as_it_is_meant() {
        for (meant, all) in [
            ("2026-01", "2026-01|2026-1|2026/01|2026年1月|二〇二六年一月份"),
            (
                "2026-01-05",
                "2026-01-05|2026.1.5|20260105|2026 年 1 月 5 日|二○二六年一月五号|1月5日|昨天|2026-01-05（星期一）",
            ),
            ("2026-01-15T08:30:00", "2026年1月1５日 8:30|２０２６－０１－１５　０８：３０|一月十五日八点三十"),
            (
                "2026-01-05T08:30:00",
                "2026年1月5日8时30分|2026年1月5日8点半|2026年1月5日8时三十分|2026/1/5 上午 8:30|2026/1/5 8:30 am|20260105T0830|\
                 \u{200e}2026\u{200e}年\u{200e}1\u{200e}月\u{200e}5\u{200e}日，\u{200f}\u{200e}8:30:00|2026-01-05T00:30:00Z|\
                 2026-01-04 15:30:00-09:00|2026-01-04T15:30-09:00|2026-01-05 08:30+0800|2026-01-05 08:30 GMT+8|昨天早上8点30|\
                 2026-01-05T09:30:00+09:00[Asia/Tokyo]|北京时间2026年1月5日 周一 8:30|2026-01-05\u{a0}08:30",
            ),
            (
                "2026-01-05T14:30:00",
                "2026年1月5日下午2时30分|2026-1-5 2:30 PM|2026-1-5 下午14:30|1月5日中午两点半|2026/1/5 2:30 下午",
            ),
            ("2026-01-05T20:00:00", "2026年1月5日 晚上8点|2026年1月5日二十时整|2026-01-05T20|2026年1月5日晚8点钟"),
            ("2026-01-05T10:00:00", "2026年1月5日 十时"),
            ("2026-01-05T08:05:09", "2026年1月5日8时5分9秒|1月5日八点零五分九秒"),
            ("2026-01-05T08:30:15.250", "2026-01-05T08:30:15.25|20260105T003015.250999Z"),
            ("2026-01-06T00:00:00", "2026年1月5日24时|2026-01-05 24:00|2026-01-06 12:00 AM|凌晨12点|零时"),
            ("2026-01-06T09:15:00", "09:15|9点一刻"),
        ] {
            for typed in all.split('|') {
                assert_eq!(parse_and_format(typed).as_deref(), Ok(meant), "{typed}");
            }
        }
    }

    #[test]
    fn the_rest_is_refused_with_its_cause() {
        for (flaw, all) in [
            (Flaw::Impossible, "2026年1月5日8时75分|2026-02-30|2026-13|2026-01-05 24:01|2026-01-05 08:30:60|25:00"),
            (Flaw::Approximate, "2026年1月5日8时30分许|1月5日8点左右"),
            (
                Flaw::Range,
                "2026-01-05 08:30-09:00|2026-01-05 08:30:00-09:00:00|1月5日8时至9时|2026-01-05 8:30～9:00|8点-9点|下午2时30分15秒-03|\
                 2026-01-05 08:30:00-09:00|2026年1月5日 22:30:00-06:00",
            ),
            (Flaw::Ambiguous, "2026/1/5 上午12:30|1月5日晚上12点|1月5日夜里1点|1月5日上午15时"),
            (Flaw::OtherWeekday, "2026年1月5日 星期二"),
            (
                Flaw::Unknown,
                "|yesterday|01:30+1|12月31日 23:00|26-01-05|1/5/2026|2026-01/05|2026-01-05 8|2026-01-05 8.30|8点5|2026年1月5日下午|46027.35|\
                 2026-01-05 08:30 CST|2026-01-05T08:30[Asia/Tokyo]|2026年1月5日8时30分x|2026-01-05 下午2:30 PM|星期二",
            ),
        ] {
            for typed in all.split('|') {
                assert_eq!(parse_and_format(typed), Err(flaw), "{typed}");
            }
        }
        assert!(TypedTime::parse("1月5日", None).is_err() && parse_and_format(&"2026-01-05 ".repeat(99)).is_err());
    }

    fn chinese_numeral(number: i8) -> String {
        let numeral = |digit: i8| NUMERALS.chars().nth(digit.unsigned_abs().into()).unwrap().to_string();
        let whole = format!("{}十{}", numeral(number / 10), numeral(number % 10));
        if number < 10 { numeral(number) } else { whole.trim_start_matches('一').trim_end_matches('〇').to_owned() }
    }

    #[test]
    fn every_spelling_of_an_instant_means_it_and_no_foreign_character_is_passed_over() {
        let mut seed = 7_u64;
        let mut below = |bound: usize| {
            seed = seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            usize::try_from(seed >> 33).unwrap() % bound
        };
        for _ in 0..20_000 {
            let at = UnixMillis(60_000 * i64::try_from(below(60_000_000)).unwrap());
            let local = at.to_beijing_datetime().unwrap();
            let year = local.year();
            let month = local.month();
            let day = local.day();
            let hour = local.hour();
            let minute = local.minute();
            let dates = [
                format!("{year}-{month:02}-{day:02} "),
                format!("{year}/{month}/{day} "),
                format!("{year}年{month}月{day}日"),
                format!("{year}年{}月{}号", chinese_numeral(month), chinese_numeral(day)),
            ];
            let half = usize::from(hour > 11);
            let of_twelve = (hour + 11) % 12 + 1;
            let clocks = [
                format!("{hour}:{minute:02}"),
                format!("{}时{}分", chinese_numeral(hour), chinese_numeral(minute)),
                format!("{of_twelve}:{minute:02}:00 {}", ["am", "pm"][half]),
                format!("{}{of_twelve}点{minute}分", if hour == 0 { "凌晨" } else { ["上午", "下午"][half] }),
            ];
            let typed = format!("{}{}", dates[below(4)], clocks[below(4)]);
            let widen_sometimes = |letter: char| match char::from_u32(u32::from(letter) + 0xfee0) {
                Some(wide) if letter.is_ascii_graphic() && below(4) == 0 => wide,
                _ => letter,
            };
            let mut letters: Vec<_> = typed.chars().map(widen_sometimes).collect();
            assert_eq!(String::from_iter(&letters).parse(), Ok(at), "{typed}");
            assert_eq!(at.to_string().parse(), Ok(at));
            letters.insert(below(letters.len() + 1), ['某', 'x', '#', '前', '٣'][below(5)]);
            let spoilt = String::from_iter(letters);
            assert!(spoilt.parse::<UnixMillis>().is_err(), "{spoilt}");
        }
    }
}
