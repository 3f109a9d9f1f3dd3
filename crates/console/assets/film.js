// A recording in a video element: the original, or a conversion that the console begins anew at each position that is sought.

const SEEK_DELAY_MS = 250;
/** How often a film is loaded again at one position. */
const RETRIES = 2;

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
    /** Not 0 while a position waits to be loaded. */
    this.timer = 0;
    this.retries = 0;
    /** What the viewer wants: a browser also pauses at an error. */
    this.plays = false;
    video.addEventListener("play", () => { this.plays = true; });
    video.addEventListener("pause", () => { if (!video.error) this.plays = false; });
    video.addEventListener("loadedmetadata", () => {
      // A browser without a decoder for the picture plays the sound alone, and reports no error.
      if (!this.isConverted && video.videoWidth === 0 && "picture" in video.dataset) return this.convert();
      if (!this.isConverted && this.wanted) video.currentTime = this.wanted;
      if (!this.timer) this.wanted = null;
    });
    video.addEventListener("ended", (event) => {
      // A conversion ends shortly before a late track begins, and the next one has that track.
      const joint = Number(video.dataset.joint);
      if (!this.isConverted || !(this.time < joint + 1)) return;
      event.stopImmediatePropagation();
      this.load(joint);
      this.toggle();
    });
    video.addEventListener("error", () => {
      const code = video.error?.code;
      if (!this.isConverted && video.dataset.address && code === MediaError.MEDIA_ERR_DECODE) return this.convert();
      // A conversion has no ranges, so the browser cannot resume one whose connection is lost, as after a long pause.
      // It reports a request that broke off early as a format that it does not know.
      const mayResume = this.isConverted || code === MediaError.MEDIA_ERR_SRC_NOT_SUPPORTED;
      if (video.currentTime > 1) this.retries = 0;
      return mayResume && this.retries++ < RETRIES ? this.load(this.time) : onFailure();
    });
    this.load(at);
  }

  get time() {
    return this.wanted ?? this.offset + this.video.currentTime;
  }

  get length() {
    return this.isConverted ? Number(this.video.dataset.length ?? this.offset + this.video.duration) : this.video.duration;
  }

  toggle() {
    this.plays = this.video.paused;
    if (this.plays) this.video.play().catch(() => {}); else this.video.pause();
  }

  /** @param {number} seconds */
  seek(seconds) {
    const at = Math.max(0, Math.min(seconds, (this.length || Infinity) - (this.isConverted ? 0.02 : 0)));
    if (!this.isConverted) {
      if (this.wanted === null) this.video.currentTime = at; else this.wanted = at;
      return;
    }
    [this.wanted, this.retries] = [at, 0];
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
    // A small difference is made up by speed, since each seek makes a new one. A tiny one is left, for the sound's sake.
    video.playbackRate = first.video.playbackRate * (Math.abs(behind) < 0.08 ? 1 : 1 + Math.max(-0.5, Math.min(1, behind)));
    if (plays) video.play().catch(() => {}); else video.pause();
  }

  /** Lets go of the connection, and so ends a conversion. */
  close() {
    clearTimeout(this.timer);
    this.video.removeAttribute("src");
    this.video.load();
  }

  convert() {
    const at = this.time;
    this.isConverted = true;
    document.getElementById("converted")?.removeAttribute("hidden");
    this.load(at);
  }

  /** @param {number} at */
  load(at) {
    const { video } = this, { address, source = `${address}/footage`, choice = "" } = video.dataset;
    clearTimeout(this.timer);
    this.timer = 0;
    if (!video.error) this.plays = !video.paused;
    video.defaultPlaybackRate = video.playbackRate;
    [this.wanted, this.offset] = [at, this.isConverted ? at : 0];
    video.src = this.isConverted ? `${address}/converted?at=${at.toFixed(3)}${choice}` : source;
    if (this.plays) video.play().catch(() => {});
  }
}
