// Loads 运行状况 again every 15 seconds, unless somebody works in it by keyboard, and says so when its figures are old.
// It first asks whether the page can be had: an error page would not load itself again.

const updates = document.getElementById("updates");
// newer focus-visible: an older browser throws at it, and cannot tell the keyboard from the mouse.
const focused = CSS.supports("selector(:focus-visible)") ? ":focus-visible" : ":focus";
const update = async () => {
  const answer = !document.querySelector(focused) && await fetch("/health/stop?unattended=yes").catch(() => null);
  if (!answer?.ok) return setTimeout(update, 15000);
  // With this mark the request keeps no login open.
  history.replaceState(null, "", "/health?unattended=yes");
  location.reload();
};
if (updates) {
  updates.hidden = false;
  setTimeout(update, 15000);
}
setTimeout(() => { document.getElementById("stale").hidden = false; }, 60000);
