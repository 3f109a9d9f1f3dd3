//! Transcripts 文字记录: timed lines with speakers. People edit them as `0:05-0:09 张三：words`, and they are kept as WebVTT.

mod cue;

use std::fmt::{self, Write as _};
use std::fs::File;
use std::io::Read as _;
use std::path::Path;
use std::str::FromStr;

use strongroom_client::Failure;
use strongroom_i18n::text_file;
use strongroom_profile::derived::Method;
use strongroom_types::message::MessageError;
use strongroom_types::{Message, UnixMillis, msg, with_causes};

use crate::ffmpeg::{DerivedFile, Offset};

pub const BYTES_MAX: u64 = 1 << 20;
const PDF: &[u8] = b"%PDF-";
pub const HEAD: &str = "WEBVTT";
/// The tool that is sealed with a transcript for which a person answers.
pub const BY_PERSON: &str = "written or confirmed by its sender 人工记录或核对";
const DRAFT: &str = "NOTE machine-made, not confirmed 机器识别，未经人工核对";
/// The tool that is sealed with a draft.
pub const BY_MACHINE: &str = DRAFT.split_at("NOTE ".len()).1;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Transcript {
    pub lines: Vec<Line>,
    /// A program made it, and nobody has confirmed it.
    pub is_draft: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Line {
    pub from: Offset,
    pub to: Offset,
    /// Empty where it is not known.
    pub speaker: String,
    pub words: String,
}

/// The kind of block that a line of WebVTT is in.
#[derive(Clone, Copy)]
enum Block {
    Cue,
    Other,
}

impl Transcript {
    /// Reads any form in which a transcript can be sealed: WebVTT, SRT, or lines as people type them.
    pub fn parse_any_format(text: &str) -> Result<Self, MessageError> {
        if Self::looks_like_vtt_or_srt(text) { Self::from_vtt(text) } else { text.parse() }
    }

    /// Refuses a file that could not be read back as a transcript once it is sealed. A PDF is shown as a paper.
    pub fn check_file(path: &Path) -> Result<(), Failure> {
        let mut head = Vec::new();
        let read = File::open(path).and_then(|file| file.take(PDF.len() as u64).read_to_end(&mut head));
        read.map_err(Failure::file_error_mapper("read", path))?;
        if head == PDF {
            return Ok(());
        }
        let checked = match text_file::read_up_to(path, usize::try_from(BYTES_MAX).expect("1 MiB")) {
            Ok(text) => match Self::parse_any_format(&text) {
                Ok(transcript) if transcript.lines.is_empty() => Err(msg!("transcript-empty")),
                Ok(_) => Ok(()),
                Err(error) => Err(error.0),
            },
            Err(error) => Err(with_causes!(error)),
        };
        checked.map_err(|why| {
            Failure::from_operation_and_cause(msg!("transcript-not-sealed", path = path.display()), why)
                .or_hint(msg!("hint-transcript-forms"))
        })
    }

    /// Reads WebVTT and SRT. A cue gives a line for each of its voices, and styles and settings are left out. The error
    /// names the first line that is in neither a cue nor a note.
    pub fn from_vtt(text: &str) -> Result<Self, MessageError> {
        let text = text.trim_start_matches('\u{feff}').replace("\r\n", "\n").replace('\r', "\n");
        let all = text.lines().collect::<Vec<_>>();
        let mut cues = Vec::<(usize, Vec<&str>)>::new();
        let mut block = None;
        for (index, &line) in all.iter().enumerate() {
            let is_first = index == 0 || all[index - 1].trim().is_empty();
            let names_cue = is_first && all.get(index + 1).is_some_and(|next| next.contains("-->"));
            let first_word = line.split_whitespace().next().unwrap_or_default();
            match block {
                _ if line.contains("-->") => {
                    cues.push((index, Vec::new()));
                    block = Some(Block::Cue);
                }
                _ if line.is_empty() => block = None,
                _ if first_word.is_empty() || names_cue => {}
                Some(Block::Cue) => cues.last_mut().expect("one has begun").1.push(line),
                Some(Block::Other) => {}
                None if [HEAD, "NOTE", "STYLE", "REGION"].contains(&first_word) => block = Some(Block::Other),
                None => return Err(outside_cue_error(&all, index)),
            }
        }
        let mut lines = Vec::new();
        for (index, said) in cues {
            let times = all[index];
            let at = |text: &str| text.split_whitespace().next()?.replace(',', ".").parse::<Offset>().ok();
            let span = times.split_once("-->").and_then(|(from, to)| at(from).zip(at(to)));
            let (from, to) = span.ok_or_else(|| {
                msg!("transcript-times-unreadable", number = index + 1, line = truncate_line(times)).into_error()
            })?;
            lines.extend(cue::split_by_speaker(&said.join(" ")).into_iter().map(|(speaker, words)| Line {
                from,
                to,
                speaker,
                words,
            }));
        }
        Ok(Self { lines, is_draft: text.lines().any(|line| line == DRAFT) })
    }

    /// A warning if lines end well after a recording of this length does, as they would in the transcript of another one.
    /// The length is 0 where it is unknown.
    #[must_use]
    pub fn beyond_end_warning(&self, length_ms: i64) -> Option<Message> {
        const LEEWAY_MS: i64 = 2000;
        let mut late = self.lines.iter().filter(|line| line.to.to_wall_time(UnixMillis(0)).0 > length_ms + LEEWAY_MS);
        let first = late.next()?;
        if length_ms <= 0 {
            return None;
        }
        Some(msg!(
            "transcript-beyond-end",
            count = 1 + late.count(),
            position = first.to.to_string(),
            seconds = length_ms / 1000
        ))
    }

    /// Whether a text begins as a transcript does, in any of its forms.
    #[must_use]
    pub fn looks_like_transcript(text: &str) -> bool {
        Self::looks_like_vtt_or_srt(text) || text.trim_start().lines().next().and_then(Line::parse_typed).is_some()
    }

    /// Whether it begins as WebVTT or SRT does. An arrow among typed words makes no cue.
    fn looks_like_vtt_or_srt(text: &str) -> bool {
        let text = text.trim_start_matches('\u{feff}').trim_start();
        let is_times =
            |line: &str| (line.contains("-->") || has_wrong_arrow(line)) && Line::parse_typed(line).is_none();
        text.starts_with(HEAD) || text.lines().take(2).any(is_times)
    }

    #[must_use]
    pub fn to_vtt(&self) -> String {
        let mut text = format!("{HEAD}\n\n{}", if self.is_draft { format!("{DRAFT}\n\n") } else { String::new() });
        for Line { from, to, speaker, words } in &self.lines {
            let [speaker, words] =
                [speaker, words].map(|text| text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;"));
            let voice = if speaker.is_empty() { speaker } else { format!("<v {speaker}>") };
            write!(text, "{from} --> {to}\n{voice}{words}\n\n").expect("memory takes it");
        }
        text
    }

    /// Writes it into a folder, under a name that follows from the original's and from its text.
    pub fn write_to_folder(&self, original_name: &str, folder: &Path) -> Result<DerivedFile, Failure> {
        let stem: String =
            original_name.chars().take(40).map(|letter| if letter.is_alphanumeric() { letter } else { '_' }).collect();
        let text = self.to_vtt();
        let (tool, mark) = if self.is_draft { (BY_MACHINE, "_草稿") } else { (BY_PERSON, "") };
        // With the digest in its name, the file replaces only an earlier copy of the same text.
        let file = folder.join(format!("{stem}{mark}.{:.8}.vtt", blake3::hash(text.as_bytes()).to_hex().as_str()));
        std::fs::write(&file, text).map_err(Failure::file_error_mapper("write", &file))?;
        Ok(DerivedFile {
            file,
            method: Method::Transcript.name().to_owned(),
            tool: tool.to_owned(),
            part: None,
            notes: Vec::new(),
        })
    }
}

impl Line {
    fn parse_typed(line: &str) -> Option<Self> {
        let (times, said) = line.trim().split_once(char::is_whitespace)?;
        let (from, to) = Offset::parse_span(times)?;
        let (speaker, words) = said.split_once([':', '：'])?;
        let [speaker, words] = [speaker, words].map(|text| text.trim().to_owned());
        Some(Self { from, to, speaker, words })
    }
}

impl FromStr for Transcript {
    type Err = MessageError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let line = |(text, number): (&str, usize)| {
            Line::parse_typed(text)
                .ok_or_else(|| msg!("transcript-line-unreadable", number, line = truncate_line(text)).into_error())
        };
        let lines = text.lines().zip(1..).filter(|(text, _)| !text.trim().is_empty());
        let mut lines = lines.map(line).collect::<Result<Vec<_>, _>>()?;
        lines.sort_by_key(|line| line.from);
        Ok(Self { lines, is_draft: false })
    }
}

impl fmt::Display for Transcript {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Line { from, to, speaker, words } in &self.lines {
            writeln!(f, "{}-{} {speaker}：{words}", from.short_text(), to.short_text())?;
        }
        Ok(())
    }
}

/// Why a line is in no cue. It may be, or name, a line of times whose arrow was mistyped.
fn outside_cue_error(all: &[&str], index: usize) -> MessageError {
    let mut near = all.iter().enumerate().skip(index).take(2);
    match near.find(|(_, line)| has_wrong_arrow(line)) {
        Some((index, line)) => msg!("transcript-times-unreadable", number = index + 1, line = truncate_line(line)),
        None => msg!("transcript-line-outside-cue", number = index + 1, line = truncate_line(all[index])),
    }
    .into_error()
}

/// Whether a time is followed by an arrow other than `-->`. Word processors turn that one into these.
fn has_wrong_arrow(line: &str) -> bool {
    let before = ["->", "–>", "—>", "→"].into_iter().find_map(|arrow| Some(line.split_once(arrow)?.0.trim()));
    before.is_some_and(|time| time.contains(':') && time.replace(',', ".").parse::<Offset>().is_ok())
}

fn truncate_line(line: &str) -> String {
    line.trim().chars().take(60).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_typed_comes_back_from_webvtt_and_cannot_forge_a_cue() {
        let typed: Transcript = "1:02-1:05.5 当事人: a --> <b> &lt; 9:30\r\n\n0:01-0:02　：喂".parse().expect("reads");
        assert_eq!(
            typed.to_vtt(),
            "WEBVTT\n\n00:00:01.000 --> 00:00:02.000\n喂\n\n00:01:02.000 --> 00:01:05.500\n<v 当事人>a --&gt; &lt;b&gt; &amp;lt; 9:30\n\n"
        );
        assert_eq!(typed.to_string().parse::<Transcript>().expect("reads"), typed);
        let draft = Transcript { is_draft: true, ..typed };
        assert_eq!(Transcript::from_vtt(&draft.to_vtt()).expect("reads"), draft);
        assert!(["喂", "2-1 甲：喂", "1-2 喂"].iter().all(|text| text.parse::<Transcript>().is_err()));
        assert!(Transcript::from_vtt("WEBVTT\n\nno time").is_err());
    }

    #[test]
    fn a_draft_is_shown_with_times_as_people_type_them_and_loses_no_millisecond() {
        let cues = "WEBVTT\n\n00:00:00.000 --> 00:00:03.724\n一\n\n00:10:00.050 --> 01:15:10.000\n二\n";
        let draft = Transcript::from_vtt(cues).expect("reads");
        assert_eq!(draft.to_string(), "0:00-0:03.724 ：一\n10:00.05-75:10 ：二\n");
        assert_eq!(draft.to_string().parse::<Transcript>().expect("reads"), draft);
    }

    #[test]
    fn times_may_be_typed_in_full_width_and_the_words_stay_as_they_are() {
        for times in ["0：03－0：05", "０：０３～０：０５．０", "0:03——0:05"] {
            let typed: Transcript = format!("{times}　当事人：１，２").parse().expect(times);
            assert_eq!(typed.to_string(), "0:03-0:05 当事人：１，２\n");
        }
    }

    #[test]
    fn a_file_that_could_not_be_read_back_is_refused_with_its_line() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        let refusal = |text: &str| {
            std::fs::write(&file, text).expect("writes");
            Transcript::check_file(file.path()).err().map(|why| why.render(strongroom_i18n::Lang::En))
        };
        for (text, words) in [
            ("1\n00:00:01,000 --> 00:00:02,000\n甲\n\n乙\n", "line 5 belongs to no cue"),
            ("WEBVTT\n\n00:01.000 --> soon\n甲", "times in line 3"),
            ("1\n00:00:01,000 -> 00:00:02,000\n甲", "times in line 2"),
            ("WEBVTT\n\n00:01.000 --> 00:02.000\n甲\n\n2\n00:03.000 → 00:04.000\n乙", "times in line 7"),
            ("0:01-0:02 甲：喂\n\n后来", "line 3"),
            ("WEBVTT\n", "no line"),
            ("PK\u{3}\u{4}\0", "not plain text"),
            (&"0:01-0:02 甲：喂\n".repeat(60_000), "larger than"),
        ] {
            assert!(refusal(text).is_some_and(|why| why.contains(words)), "{words}: {:?}", refusal(text));
        }
        let typed = "0:01-0:02 甲：a --> b\n";
        assert_eq!([refusal(typed), refusal("%PDF-1.7")], [None, None]);
        assert!(
            Transcript::looks_like_transcript(typed)
                && Transcript::parse_any_format(typed).expect("reads").lines[0].words == "a --> b"
        );
    }

    #[test]
    fn lines_after_the_end_of_a_recording_of_known_length_get_a_warning() {
        let transcript: Transcript = "0:01-0:11 甲：喂\n5:00-5:02 乙：好".parse().expect("reads");
        let is_warned = [0, 10_000, 301_000].map(|length_ms| transcript.beyond_end_warning(length_ms).is_some());
        assert_eq!(is_warned, [false, true, false]);
    }

    #[test]
    fn the_file_of_a_draft_says_that_it_is_one() {
        let folder = tempfile::tempdir().expect("a folder");
        let says_so = [false, true].map(|is_draft| {
            let made =
                Transcript { lines: Vec::new(), is_draft }.write_to_folder("a.mp4", folder.path()).expect("writes");
            made.file.to_string_lossy().contains("草稿")
        });
        assert_eq!(says_so, [false, true]);
    }

    #[test]
    fn srt_is_read_too() {
        let text = "\u{feff}1\r\n00:00:01,000 --> 00:00:02,500 X1:1\r\n<i>喂</i>\r\n你好\r\n\r\n2\r\n00:00:03,000 --> 00:00:04,000\r\n7\r\n";
        let read = Transcript::from_vtt(text).expect("reads").to_string();
        assert_eq!(read, "0:01-0:02.5 ：喂 你好\n0:03-0:04 ：7\n");
        assert!(Transcript::looks_like_transcript(text) && !Transcript::looks_like_transcript("会议记录\n\n甲 --> 乙"));
    }

    #[test]
    fn every_line_with_times_begins_a_cue() {
        let text = "WEBVTT\n00:01.000 --> 00:02.000\nA\n\nNOTE x\ny\n\nNOTE2\n00:03.000 --> 00:04.000\n \nB\n \n3\n\
            00:05.000 --> 00:06.000\nC\nc\n00:07.000 --> 00:08.000\nD";
        for text in [text.to_owned(), text.replace('\n', "\r")] {
            let lines = Transcript::from_vtt(&text).expect("reads").lines;
            assert_eq!(lines.iter().map(|line| &line.words).collect::<Vec<_>>(), ["A", "B", "C c", "D"]);
        }
    }
}
