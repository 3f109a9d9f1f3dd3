//! Which of the recordings with a companion's name the companion belongs to.

use std::path::Path;

use strongroom_types::MediaType;

/// Orders the recordings of one name: a log or a preview belongs to the one with the lowest number.
///
/// A camera may give a photo the name of the film during which it was taken.
#[must_use]
pub fn companion_owner_rank(file_name: &str) -> u8 {
    match MediaType::from_file_name(file_name) {
        Some(MediaType::Video) => 0,
        // It may be a film in a maker's own format.
        None => 1,
        Some(MediaType::Audio) => 2,
        Some(MediaType::Photo) => 3,
        Some(MediaType::Document) => 4,
    }
}

/// The recording of the companion at this path: the first by rank in its folder, or else the only one of the best rank.
pub fn find_companion_owner<'a, T>(
    companion: &Path,
    namesakes: &'a [T],
    path_of: impl Fn(&T) -> &Path,
) -> Option<&'a T> {
    let rank = |one: &&T| companion_owner_rank(&path_of(one).to_string_lossy());
    let beside = namesakes.iter().filter(|one| path_of(one).parent() == companion.parent()).min_by_key(rank);
    beside.or_else(|| {
        let best = namesakes.iter().min_by_key(rank)?;
        (namesakes.iter().filter(|one| rank(one) == rank(&best)).count() == 1).then_some(best)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_log_belongs_to_the_film_rather_than_to_a_photo_of_its_name() {
        for (namesakes, expected) in [
            (&["1/A.JPG", "1/A.MP4"][..], Some("1/A.MP4")),
            (&["1/A.JPG", "1/A.WAV", "1/A.enc"], Some("1/A.enc")),
            (&["1/A.JPG", "1/A.WAV"], Some("1/A.WAV")),
            (&["1/A.JPG"], Some("1/A.JPG")),
            (&["1/A.JPG", "2/A.MP4"], Some("1/A.JPG")),
            (&["photo/A.JPG", "video/A.MP4"], Some("video/A.MP4")),
            (&["2/A.MP4", "3/A.MP4", "3/A.JPG"], None),
            (&[], None),
        ] {
            let found = find_companion_owner(Path::new("1/A.gps"), namesakes, |path| Path::new(path));
            assert_eq!(found.copied(), expected, "{namesakes:?}");
        }
    }
}
