//! A picture in the form that the encoder takes, and a pen that draws flat shapes on it.
//!
//! Shapes are filled row by row and never pixel by pixel, because trials mostly run in a build that is not optimised.

use std::io::{self, Write};

/// `0xRRGGBB`.
pub(super) type Colour = u32;
/// Across and down.
pub(super) type Pair = (i32, i32);

/// YUV 4:2:0: brightness for each pixel, and two planes of colour for each square of four. Both sides are even.
pub(super) struct Canvas {
    width: usize,
    height: usize,
    planes: [Vec<u8>; 3],
}

/// The part of a scene that a canvas shows: the scene is enlarged, and then so many pixels are left out.
#[derive(Clone, Copy)]
pub(super) struct View {
    pub(super) zoom_percent: i32,
    pub(super) left: i32,
    pub(super) top: i32,
}

/// Draws in the coordinates of a scene. What lies outside the canvas is left out.
pub(super) struct Pen<'a> {
    canvas: &'a mut Canvas,
    view: View,
}

impl Canvas {
    pub(super) fn new(width: i32, height: i32) -> Self {
        let width = coordinate_to_index(width);
        let height = coordinate_to_index(height);
        Self { width, height, planes: [1, 4, 4].map(|share| vec![0; width * height / share]) }
    }

    /// A copy of a part that lies wholly inside, and begins at even coordinates.
    pub(super) fn crop(&self, (left, top): Pair, (width, height): Pair) -> Self {
        let [left, top, width, height] = [left, top, width, height].map(coordinate_to_index);
        let planes = [(0, 1), (1, 2), (2, 2)].map(|(plane, step)| {
            let mut part = Vec::with_capacity(width * height / step / step);
            for row in self.planes[plane].chunks(self.width / step).skip(top / step).take(height / step) {
                part.extend_from_slice(&row[left / step..(left + width) / step]);
            }
            part
        });
        Self { width, height, planes }
    }

    pub(super) fn write_planes(&self, to: &mut impl Write) -> io::Result<()> {
        self.planes.iter().try_for_each(|plane| to.write_all(plane))
    }

    fn fill_rect(&mut self, (left, top): Pair, (right, bottom): Pair, [y, u, v]: [u8; 3]) {
        let left = coordinate_to_index(left).min(self.width);
        let right = coordinate_to_index(right).min(self.width);
        for row in coordinate_to_index(top)..coordinate_to_index(bottom).min(self.height) {
            self.planes[0][row * self.width + left..row * self.width + right].fill(y);
            if row % 2 == 0 {
                let start = row / 2 * (self.width / 2);
                let squares = start + left.div_ceil(2)..start + right.div_ceil(2);
                self.planes[1][squares.clone()].fill(u);
                self.planes[2][squares].fill(v);
            }
        }
    }
}

impl View {
    pub(super) const PLAIN: Self = Self { zoom_percent: 100, left: 0, top: 0 };

    const fn to_canvas_point(self, (x, y): Pair) -> Pair {
        (x * self.zoom_percent / 100 - self.left, y * self.zoom_percent / 100 - self.top)
    }
}

impl<'a> Pen<'a> {
    pub(super) const fn new(canvas: &'a mut Canvas, view: View) -> Self {
        Self { canvas, view }
    }

    pub(super) fn draw_rect(&mut self, (x, y): Pair, (width, height): Pair, colour: Colour) {
        self.canvas.fill_rect(
            self.view.to_canvas_point((x, y)),
            self.view.to_canvas_point((x + width, y + height)),
            to_yuv(colour),
        );
    }

    pub(super) fn draw_disc(&mut self, centre: Pair, radius: i32, colour: Colour) {
        self.draw_cut_disc(centre, radius, radius, colour);
    }

    /// The upper half of a disc.
    pub(super) fn draw_dome(&mut self, centre: Pair, radius: i32, colour: Colour) {
        self.draw_cut_disc(centre, radius, 0, colour);
    }

    /// A disc that ends `below` its centre.
    fn draw_cut_disc(&mut self, centre: Pair, radius: i32, below: i32, colour: Colour) {
        let (x, y) = self.view.to_canvas_point(centre);
        let colour = to_yuv(colour);
        let [radius, below] = [radius, below].map(|length| length * self.view.zoom_percent / 100);
        for row in 1 - radius..below {
            let half = (radius * radius - row * row).isqrt();
            self.canvas.fill_rect((x - half, y + row), (x + half, y + row + 1), colour);
        }
    }
}

/// By BT.601, which players assume of a small picture.
fn to_yuv(colour: Colour) -> [u8; 3] {
    let [_, red, green, blue] = colour.to_be_bytes().map(i32::from);
    [
        16 + (66 * red + 129 * green + 25 * blue) / 256,
        128 + (112 * blue - 38 * red - 74 * green) / 256,
        128 + (112 * red - 94 * green - 18 * blue) / 256,
    ]
    .map(|value| u8::try_from(value).unwrap_or(u8::MAX))
}

/// What lies before the edge counts as the edge.
fn coordinate_to_index(coordinate: i32) -> usize {
    usize::try_from(coordinate).unwrap_or(0)
}
