// Fetches the page again every second. One that is ten seconds old turns grey, so that nobody trusts an old green.
const PERIOD_MS = 1000;
const STALE_MS = 10000;
let heardAt = performance.now();

async function refresh() {
  const waiting = new AbortController();
  setTimeout(() => waiting.abort(), STALE_MS);
  try {
    const answer = await fetch(location.href, { signal: waiting.signal });
    const fresh = new DOMParser().parseFromString(await answer.text(), "text/html").querySelector("main");
    const shown = document.querySelector("main");
    if (fresh && shown) {
      if (!fresh.isEqualNode(shown)) shown.replaceWith(fresh);
      heardAt = performance.now();
    }
  } catch {
    // The page turns grey, and the next try follows.
  }
  setTimeout(refresh, PERIOD_MS);
}

// The style sheet tells any other browser that it is too old.
if (window.AbortController) document.body.classList.add("refreshed");
setTimeout(refresh, PERIOD_MS);
setInterval(() => document.body.classList.toggle("stale", performance.now() - heardAt > STALE_MS), PERIOD_MS / 2);
