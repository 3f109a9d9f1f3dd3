//! The ways in which an item is derived from an original.

use strongroom_types::named;

named! {
    /// How a derived item was made.
    pub enum Method {
        /// 片段: a part of the recording.
        0 Clip = "clip",
        /// 转码件: all of it in another format.
        1 Transcode = "transcode",
        /// 截图: one picture of it.
        2 Still = "still",
        /// 遮挡处理件: faces, voices or numbers are hidden. Nothing else is published.
        3 Masked = "masked",
        /// 文字记录: what is said, in writing.
        4 Transcript = "transcript",
    }
}
