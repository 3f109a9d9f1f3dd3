// A recording in a video element: the original, or a conversion that the console begins anew at each position that is sought.

const SEEK_DELAY_MS = 250;

export class Film {
  /**
   * @param {HTMLVideoElement} video
   * @param {number} at Seconds into the recording.
   * @param {() => void} onFailure
   */
  constructor(video, at, onFailure) {
    this.video = video;
    this.isConverted = "converted" in video.dataset;
    /** Where the conversion begins. */
    this.offset = 0;
    /** @type {number | null} A position that is not loaded yet. */
    this.wanted = at;
    this.timer = 0;
    this.hasRetried = false;
    video.addEventListener("loadedmetadata", () => {
      // A browser without a decoder for the picture plays the sound alone, and reports no error.
      if (!this.isConverted && video.videoWidth === 0 && "picture" in video.dataset) return this.convert();
      if (!this.isConverted && this.wanted) video.currentTime = this.wanted;
      this.wanted = null;
    });
    video.addEventListener("error", () => {
      // A conversion that was paused for long has lost its connection.
      if (this.isConverted && video.currentTime > 1) return this.load(this.time);
      // A browser reports a request that broke off as a format that it does not know.
      if (video.error?.code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED && !this.hasRetried) {
        this.hasRetried = true;
        return this.load(this.time);
      }
      const isUndecodable = video.error?.code === MediaError.MEDIA_ERR_DECODE;
      return !this.isConverted && isUndecodable ? this.convert() : onFailure();
    });
    this.load(at);
  }

  get time() {
    return this.wanted ?? this.offset + this.video.currentTime;
  }

  get length() {
    return this.isConverted ? Number(this.video.dataset.length ?? this.offset + this.video.duration) : this.video.duration;
  }

  /** @param {number} seconds */
  seek(seconds) {
    const at = Math.max(0, Math.min(seconds, (this.length || Infinity) - 0.05));
    if (!this.isConverted) {
      this.video.currentTime = at;
      return;
    }
    this.wanted = at;
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.load(at), SEEK_DELAY_MS);
    this.video.dispatchEvent(new Event("timeupdate"));
  }

  /**
   * Keeps this film in step with another, after whose start it began so much later.
   * @param {Film} first
   * @param {number} laterSeconds
   */
  follow(first, laterSeconds) {
    const at = first.time - laterSeconds, { video } = this, behind = at - this.time;
    const isThere = at >= 0 && at < this.length, plays = isThere && !first.video.paused;
    video.classList.toggle("away", !isThere);
    if (isThere && this.wanted === null && !video.seeking && Math.abs(behind) > (plays ? 3 : 0.1)) this.seek(at);
    // A small difference is made up by speed, since each seek makes a new one.
    video.playbackRate = first.video.playbackRate * (1 + Math.max(-0.5, Math.min(1, behind)));
    if (plays) video.play().catch(() => {}); else video.pause();
  }

  convert() {
    const at = this.time;
    this.isConverted = true;
    document.getElementById("converted")?.removeAttribute("hidden");
    this.load(at);
  }

  /** @param {number} at */
  load(at) {
    const { video } = this, { address } = video.dataset, plays = !video.paused;
    video.defaultPlaybackRate = video.playbackRate;
    [this.wanted, this.offset] = [at, this.isConverted ? at : 0];
    video.src = this.isConverted ? `${address}/converted?at=${at.toFixed(3)}` : `${address}/footage`;
    if (plays) video.play().catch(() => {});
  }
}
