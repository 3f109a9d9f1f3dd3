//! What browsers do not play is converted for the viewing, in Chromium.

use std::fs;
use std::process::Command;

use crate::console::chromium::Chromium;
use crate::console::stories::GO;
use crate::console::world::World;

/// Red for ten seconds and then blue, with a tone.
const SCENE: &str = "-nostdin -f lavfi -i color=red:size=320x180:rate=25:duration=20,drawbox=c=blue:t=fill:enable=gte(t\\,10) \
    -f lavfi -i sine=duration=20 -pix_fmt yuv420p";
const IS_BLUE: &str = "(c => (c.drawImage(footage, 0, 0, 9, 9), c.getImageData(4, 4, 1, 1).data[2] > 200))\
    (document.createElement('canvas').getContext('2d'))";

#[test]
fn what_cameras_and_scanners_write_is_shown_with_its_sound_and_marked_as_converted() {
    let (world, chromium) = (World::up(), Chromium::start());
    chromium.take_over(&world.with_passkey("legal"));
    let view = |name: &str| {
        let item = world.cluster.ingest(&world.cluster.path(name))["item"].as_str().expect("an item").to_owned();
        chromium.open(&world.origins[0], &format!("/view/{item}"));
        chromium.fill("[name=reason]", "案审");
        chromium.follow(GO);
        chromium.until("!converted.hidden && undecodable.hidden");
    };
    for (name, codecs) in [
        ("h265.mp4", "-c:v libx265 -preset ultrafast -c:a aac"),
        ("adpcm.avi", "-c:v mpeg4 -c:a adpcm_ima_wav"),
        ("program.mpg", "-c:v mpeg2video -c:a mp2"),
        ("ac3.mp4", "-c:v libx264 -preset ultrafast -c:a ac3"),
    ] {
        let mut ffmpeg = Command::new("ffmpeg");
        let made = ffmpeg.args(SCENE.split(' ')).args(codecs.split(' ')).arg(world.cluster.path(name)).output();
        assert!(made.expect("ffmpeg: scripts/bootstrap.sh --test").status.success(), "{name}");
        view(name);
        chromium.click("#play");
        chromium.until("footage.currentTime > 0.2 && footage.webkitAudioDecodedByteCount > 0");
        chromium.click("#play");
        chromium.until("[...document.querySelectorAll('.strip img')].filter(one => one.naturalWidth).length === 8");
        chromium.click(".strip button:nth-child(7)");
        chromium.until(&format!("footage.currentSrc.includes('at=15.') && footage.readyState > 1 && {IS_BLUE}"));
        chromium.click(".strip button:nth-child(2)");
        chromium.until(&format!("footage.currentSrc.includes('at=2.') && footage.readyState > 1 && !{IS_BLUE}"));
    }
    chromium.look("story-converted");

    let request = world.cluster.submit(&world.item("a.mp4"));
    let forms = world.cluster.path("forms");
    let to = forms.to_str().expect("UTF-8");
    world.cluster.done(&["--as", "legal", "form", "fill", "production-note", &request, "--draft", "--to", to]);
    let mut files = fs::read_dir(&forms).expect("forms").map(|entry| entry.expect("a file").path());
    let form = files.find(|path| path.extension().is_some_and(|ending| ending == "pdf")).expect("a PDF");
    fs::copy(form, world.cluster.path("scan.pdf")).expect("copies");
    view("scan.pdf");
    chromium.until("footage.naturalHeight === 2000");
    chromium.look("story-scan");
    chromium.close();
}
