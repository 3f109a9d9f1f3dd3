// Draws the small pictures of a list, and wipes each as soon as the cluster no longer allows it.

/** The console answers for so many items at once. */
const ITEMS_MAX = 200;
const form = document.getElementById("watch");
/** @type {Map<string, HTMLCanvasElement[]>} A page can show an item twice. */
const canvases = new Map();
for (const canvas of document.querySelectorAll("canvas")) {
  const id = canvas.dataset.preview;
  if (id) canvases.set(id, [...canvases.get(id) ?? [], canvas]);
}

/** The ids of the pictures that are still on the page, as one query for each call. */
function queries() {
  const items = [...canvases.keys()].map((id) => `&item=${id}`), all = [];
  while (items.length > 0) all.push(items.splice(0, ITEMS_MAX).join(""));
  return all;
}

/**
 * @param {string} path
 * @param {string} items
 */
async function ask(path, items) {
  const headers = { "x-form-key": form?.querySelector("input")?.value ?? "" };
  const answer = await fetch(`${path}?unattended=yes${items}`, { method: "PUT", headers });
  if (!answer.ok) throw new Error(answer.statusText);
  return answer;
}

/** @param {(id: string, canvas: HTMLCanvasElement) => boolean} goes */
function wipe(goes) {
  for (const [id, places] of canvases) {
    for (const canvas of places.filter((one) => goes(id, one))) {
      canvas.width = 0;
      canvas.dataset.state = "none";
      canvases.delete(id);
    }
  }
}

/** @param {string} line An item's id and its picture. */
async function draw(line) {
  const [id = "", encoded = ""] = line.split(" ");
  const text = atob(encoded), bytes = new Uint8Array(text.length).map((_, index) => text.charCodeAt(index));
  const picture = await createImageBitmap(new Blob([bytes])).catch(() => null);
  if (!picture) return;
  for (const canvas of canvases.get(id) ?? []) {
    [canvas.width, canvas.height] = [picture.width, picture.height];
    canvas.getContext("2d")?.drawImage(picture, 0, 0);
    addWatermark(canvas);
    canvas.dataset.state = "shown";
  }
  picture.close();
}

/**
 * Names the viewer and the time, as the player does. A dark edge keeps the words legible on a bright picture.
 * @param {HTMLCanvasElement} canvas
 */
function addWatermark(canvas) {
  const pen = canvas.getContext("2d"), words = form?.dataset.watermark ?? "", { width, height } = canvas;
  if (!pen) return;
  pen.font = `${Math.max(width, height) / 22}px sans-serif`;
  pen.textAlign = "center";
  pen.strokeStyle = "rgba(0, 0, 0, .3)";
  pen.fillStyle = "rgba(255, 255, 255, .6)";
  pen.strokeText(words, width / 2, height * 0.7, width * 0.9);
  pen.fillText(words, width / 2, height * 0.7, width * 0.9);
}

async function load() {
  for (const items of queries()) await loadSome(items);
}

/** @param {string} items */
async function loadSome(items) {
  const reader = (await ask("/previews", items)).body?.getReader();
  let rest = "";
  for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) {
    const lines = (rest + new TextDecoder().decode(piece.value)).split("\n");
    rest = lines.pop() ?? "";
    await Promise.all(lines.map(draw));
  }
}

async function check() {
  if (document.hidden || canvases.size === 0) return;
  const answers = queries().map((items) => ask("/previews/allowed", items).then((answer) => answer.text()));
  const allowed = await Promise.all(answers).then((lists) => lists.join("\n"), () => null);
  // Without an answer the pictures go, but the films may still be played.
  for (const [id, places] of allowed === null ? [] : canvases) {
    if (!allowed?.includes(id)) for (const canvas of places) canvas.closest("button")?.setAttribute("disabled", "");
  }
  wipe((id) => !allowed?.includes(id));
}

if (form && canvases.size > 0) {
  const finish = () => wipe((_, canvas) => !canvas.dataset.state);
  load().then(finish, finish);
  setInterval(check, Number(form.dataset.checkMs));
  document.addEventListener("visibilitychange", check);
}
export {};
