// The face finder at the masking desk. It proposes a box for each face, and the stretches in which it was not sure.

import { byId, doubts } from "./desk.js";
import { Box, Span, written } from "./mask.js";

/** A search keeps its login open by a request at this interval, in milliseconds. */
const ALIVE_MS = 60000;

export class Faces {
  /**
   * @param {import("./desk.js").Desk} desk
   * @param {(what: string, query?: string) => string} address
   * @param {(words?: string) => void} tell
   */
  constructor(desk, address, tell) {
    this.desk = desk;
    this.address = address;
    this.tell = tell;
    /** @type {AbortController | null} */
    this.search = null;
    this.hasSearched = false;
    /** @type {Set<string>} The boxes of earlier searches. Those that the clerk has deleted or moved must not come back. */
    this.proposed = new Set();
    if (!byId("faces")) return;
    byId("find-faces").onclick = () => this.find();
    byId("cancel").onclick = () => this.search?.abort();
    byId("doubt").onclick = () => desk.film.seek((doubts().find(({ from }) => from > desk.film.time + 0.05) ?? doubts()[0]).from);
  }

  show() {
    if (!byId("faces")) return;
    [byId("find-faces").hidden, byId("cancel").hidden, byId("doubt").disabled] = [Boolean(this.search), !this.search, !doubts().length];
  }

  /** Another picture was chosen. */
  forget() {
    this.search?.abort();
    this.proposed.clear();
    [byId("doubts").value, this.hasSearched] = ["", false];
  }

  /** Searches the part that is kept. A search that does not reach its end adds nothing, since it would look complete. */
  async find() {
    const { desk, address, tell } = this, said = byId("faces").dataset, { from, to } = desk.mask.part;
    const [search, alive] = [new AbortController(), setInterval(() => fetch(address("progress")).catch(() => {}), ALIVE_MS)];
    /** @type {Box[]} */
    const boxes = [];
    // What no search has covered is doubtful too, in case the clerk keeps more later.
    const before = this.hasSearched || doubts().length ? doubts() : [new Span(0, desk.mask.length)];
    const outside = before.flatMap((span) => [new Span(span.from, Math.min(span.to, from)), new Span(Math.max(span.from, to), span.to)]);
    const doubtful = outside.filter((span) => span.to - span.from > 0.01).map(String);
    let rest = "", at = from, outcome = said.brokenOff, keyCount = desk.mask.boxes.reduce((sum, box) => sum + box.keys.length + 1, 0);
    const fits = () => keyCount <= Number(said.keysMax) && boxes.length + desk.mask.boxes.length + desk.mask.muted.length <= Number(said.boxesMax);
    const say = (words = "") => tell(words.replace("{}", written(at)));
    this.search = search;
    desk.film.video.pause();
    desk.change();
    say(said.searching);
    try {
      const answer = await fetch(address("faces", `at=${from.toFixed(3)}&until=${to.toFixed(3)}`), { signal: search.signal });
      const reader = answer.ok ? answer.body?.pipeThrough(new TextDecoderStream()).getReader() : null;
      if (!reader) return tell(await answer.text());
      for (let piece = await reader.read(); piece.value !== undefined && fits(); piece = await reader.read()) {
        const lines = (rest + piece.value).split("\n");
        rest = lines.pop() ?? "";
        for (const [kind, text] of lines.filter(Boolean).map((line) => line.split(/ (.*)/))) {
          const box = kind === "face" ? Box.read(text) : null;
          if (kind === "at") at = Number(text);
          else if (kind === "doubt") doubtful.push(text);
          else if (kind === "end") outcome = boxes.length ? said.found : said.none;
          else if (!box) throw new Error("a line of the face finder makes no sense");
          // The last picture may lie just behind the part, and a box that is wholly outside it would be refused.
          else if (box.from < to) {
            boxes.push(box);
            keyCount += box.keys.length + 1;
          }
        }
        say(said.searching);
      }
    } catch {
      outcome = said.brokenOff;
    } finally {
      search.abort();
      clearInterval(alive);
      this.search = null;
      desk.change();
    }
    if (!fits() || outcome === said.brokenOff) return say(fits() ? outcome : said.tooMany);
    boxes.sort((one, other) => one.from - other.from);
    const known = new Set([...this.proposed, ...desk.mask.boxes.map(String)]);
    desk.mask.boxes.push(...boxes.filter((box) => !known.has(String(box))));
    for (const box of boxes) this.proposed.add(String(box));
    [byId("doubts").value, this.hasSearched] = [doubtful.join(" "), true];
    desk.commit();
    say(outcome);
  }
}
