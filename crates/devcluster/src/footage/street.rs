//! The drawing: a row of shops, what the officers have come for, and the people and the van that pass.
//!
//! The scene is 640 by 360. All movement follows from the number of the frame, so two cameras agree.

use super::canvas::{Colour, Pair, Pen, View};

/// Where the houses stand on the pavement.
const GROUND: i32 = 232;
const KERB: i32 = 284;
const DARK: Colour = 0x2b_3038;
const GLASS: Colour = 0xb5_dcec;
const WHITE: Colour = 0xf6_f3ea;
const SKIN: Colour = 0xf0_c49c;
const WOOD: Colour = 0x8a_5c38;
const UNIFORM: Colour = 0x24_4578;

/// What a visit is about.
#[derive(Clone, Copy, Debug)]
pub enum Subject {
    Stall,
    Lorry,
    Scaffold,
    Billboard,
}

/// Where an officer stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Angle {
    /// Across the road, with the partner in the picture.
    Wide,
    /// That partner's own view.
    Close,
}

impl Angle {
    pub(super) const fn view(self) -> View {
        match self {
            Self::Wide => View::PLAIN,
            Self::Close => View { zoom_percent: 190, left: 490, top: 240 },
        }
    }
}

/// All that stands still.
pub(super) fn draw_backdrop(pen: &mut Pen<'_>, subject: Subject) {
    let (sky, walls) = match subject {
        Subject::Stall => (0xa8_d4f0, [0xe8_c9a0, 0xd9_8f70, 0xf0_e2c4]),
        Subject::Lorry => (0xcc_d6de, [0xb8_c4c8, 0xdc_cfb4, 0xa9_b8a4]),
        Subject::Scaffold => (0xbc_e0ea, [0xd8_b4a0, 0xe6_dcc8, 0xc4_a888]),
        Subject::Billboard => (0xf6_d8b0, [0xc0_b4cc, 0xe4_c8b8, 0xa8_bcd0]),
    };
    pen.draw_rect((0, 0), (660, GROUND), sky);
    for (x, top) in [(20, 30), (150, 12), (260, 44), (420, 18), (570, 36)] {
        pen.draw_rect((x, top), (64, GROUND - top), 0x9c_b2c6);
    }
    draw_shop(pen, (0, 70), walls[0], 0x3f_8a68);
    draw_shop(pen, (220, 48), walls[1], 0xc8_4238);
    draw_shop(pen, (440, 80), walls[2], 0x3a_6ea8);
    pen.draw_rect((0, GROUND), (660, KERB - GROUND), 0xcf_c9bd);
    pen.draw_rect((0, KERB), (660, 5), 0x9a_978f);
    pen.draw_rect((0, KERB + 5), (660, 90), 0x5a_6068);
    (0..8).for_each(|dash| pen.draw_rect((dash * 90 + 10, 322), (48, 4), WHITE));
    draw_tree(pen, 96);
    draw_tree(pen, 596);
    match subject {
        Subject::Stall => draw_stall(pen),
        Subject::Lorry => draw_lorry(pen),
        Subject::Scaffold => draw_scaffold(pen),
        Subject::Billboard => draw_billboard(pen),
    }
}

/// All that moves, from the back to the front.
pub(super) fn draw_moving_figures(pen: &mut Pen<'_>, angle: Angle, frame: i32) {
    let stride = triangle_wave(frame, 8, 6);
    draw_person(pen, (700 - (frame * 3 + 520) % 760, 248), 0x8a_5aa8, stride);
    // The party explains, with a hand.
    draw_person(pen, (474, 272), 0xd8_7a30, 0);
    let hand = 238 - triangle_wave(frame, 14, 10);
    pen.draw_rect((452, hand), (14, 5), 0xd8_7a30);
    pen.draw_disc((451, hand + 2), 3, SKIN);
    if angle == Angle::Wide {
        draw_officer(pen, (284, 278));
    }
    draw_person(pen, ((frame * 4 + 200) % 900 - 60, 282), 0x3c_9a8a, stride);
    draw_van(pen, (frame * 14 + 160) % 1500 - 160);
}

/// Goes from 0 up to `reach` and back in `period` frames.
pub(super) const fn triangle_wave(frame: i32, period: i32, reach: i32) -> i32 {
    (frame % period * 2 - period).abs() * reach / period
}

fn draw_shop(pen: &mut Pen<'_>, (x, top): Pair, wall: Colour, awning: Colour) {
    pen.draw_rect((x, top), (220, GROUND - top), wall);
    pen.draw_rect((x, top), (220, 6), 0x6e_5a50);
    for window in 0..4 {
        pen.draw_rect((x + 20 + window * 50, top + 18), (32, 36), WHITE);
        pen.draw_rect((x + 23 + window * 50, top + 21), (26, 30), 0x6f_9cb8);
    }
    pen.draw_rect((x + 18, 168), (124, 52), DARK);
    pen.draw_rect((x + 21, 171), (118, 46), GLASS);
    pen.draw_rect((x + 158, 168), (42, GROUND - 168), WOOD);
    pen.draw_rect((x + 164, 176), (30, 26), GLASS);
    for (stripe, colour) in (0..13).zip([awning, WHITE].into_iter().cycle()) {
        pen.draw_rect((x + 6 + stripe * 16, 146), (16, 16), colour);
        pen.draw_disc((x + 14 + stripe * 16, 162), 8, colour);
    }
}

fn draw_tree(pen: &mut Pen<'_>, x: i32) {
    pen.draw_rect((x - 5, 170), (10, 100), 0x6a_4a30);
    for (across, y, radius, colour) in [(-24, 156, 26, 0x3f_8048), (24, 152, 28, 0x3f_8048), (0, 130, 34, 0x54_9a56)] {
        pen.draw_disc((x + across, y), radius, colour);
    }
}

fn draw_stall(pen: &mut Pen<'_>) {
    pen.draw_rect((378, 190), (4, 60), DARK);
    pen.draw_dome((380, 196), 46, 0xf0_b830);
    for (heap, colour) in (0..).zip([0xe0_4a38, 0xf4_9a28, 0x6c_b044, 0xe0_4a38]) {
        for (across, y) in [(0, 238), (10, 238), (5, 230)] {
            pen.draw_disc((336 + heap * 26 + across, y), 5, colour);
        }
    }
    pen.draw_rect((326, 242), (108, 22), WOOD);
    pen.draw_rect((326, 242), (108, 4), 0xb0_8050);
    draw_wheel(pen, (346, 268), 10);
    draw_wheel(pen, (414, 268), 10);
}

fn draw_lorry(pen: &mut Pen<'_>) {
    pen.draw_dome((374, 222), 28, WOOD);
    pen.draw_dome((408, 222), 20, WOOD);
    pen.draw_rect((342, 216), (94, 42), 0xe0_a428);
    pen.draw_rect((304, 222), (36, 36), 0x3f_8a68);
    pen.draw_rect((308, 227), (20, 15), GLASS);
    pen.draw_rect((304, 256), (132, 7), DARK);
    [324, 390, 416].into_iter().for_each(|x| draw_wheel(pen, (x, 266), 12));
    [(444, 8), (498, 11), (520, 6)].into_iter().for_each(|(x, radius)| pen.draw_dome((x, 280), radius, WOOD));
}

fn draw_scaffold(pen: &mut Pen<'_>) {
    for row in 0..7 {
        for brick in 0..5 - row / 3 {
            pen.draw_rect((326 + brick * 20 + row % 2 * 8, 258 - row * 9), (19, 8), 0xb0_5038);
        }
    }
    [316, 378, 440].into_iter().for_each(|x| pen.draw_rect((x, 120), (4, 150), 0x58_6470));
    [134, 188].into_iter().for_each(|y| pen.draw_rect((308, y), (144, 6), 0xd8_b060));
}

fn draw_billboard(pen: &mut Pen<'_>) {
    [334, 418].into_iter().for_each(|x| pen.draw_rect((x, 230), (6, 42), DARK));
    pen.draw_rect((314, 166), (130, 72), DARK);
    pen.draw_rect((318, 170), (122, 64), 0xf8_e070);
    pen.draw_disc((348, 202), 20, 0xe0_4a38);
    [(186, 52), (199, 40), (212, 48)].into_iter().for_each(|(y, width)| pen.draw_rect((378, y), (width, 6), UNIFORM));
}

/// Somebody whose feet are at this place.
fn draw_person(pen: &mut Pen<'_>, (x, y): Pair, coat: Colour, stride: i32) {
    pen.draw_rect((x - 7 - stride / 2, y - 24), (6, 24), DARK);
    pen.draw_rect((x + 1 + stride / 2, y - 24), (6, 24), DARK);
    pen.draw_dome((x, y - 42), 10, coat);
    pen.draw_rect((x - 10, y - 42), (20, 20), coat);
    pen.draw_disc((x, y - 59), 8, SKIN);
    pen.draw_dome((x, y - 61), 8, DARK);
}

fn draw_officer(pen: &mut Pen<'_>, (x, y): Pair) {
    draw_person(pen, (x, y), UNIFORM, 0);
    pen.draw_rect((x - 9, y - 70), (18, 7), UNIFORM);
    pen.draw_rect((x - 9, y - 64), (23, 3), DARK);
    pen.draw_rect((x - 10, y - 32), (20, 4), 0xd8_f060);
    // The camera of the other film.
    pen.draw_rect((x + 2, y - 45), (6, 8), WHITE);
    pen.draw_disc((x + 5, y - 42), 2, 0xe0_3030);
}

fn draw_van(pen: &mut Pen<'_>, x: i32) {
    pen.draw_rect((x, 262), (104, 46), WHITE);
    pen.draw_rect((x + 104, 282), (22, 26), WHITE);
    pen.draw_rect((x + 78, 268), (22, 16), 0x6f_9cb8);
    pen.draw_rect((x, 290), (126, 5), 0x3a_6ea8);
    draw_wheel(pen, (x + 26, 309), 11);
    draw_wheel(pen, (x + 100, 309), 11);
}

fn draw_wheel(pen: &mut Pen<'_>, centre: Pair, radius: i32) {
    pen.draw_disc(centre, radius, DARK);
    pen.draw_disc(centre, radius / 2, 0xb8_bcc0);
}
