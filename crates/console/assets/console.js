// Shortcuts and the print button. Every page works without them, and no key signs.

// A browser before Chromium 80 cannot parse this line, and too-old.js then shows the note.
document.getElementById("too-old")?.remove();

for (const button of document.querySelectorAll("[data-print]")) {
  button.hidden = false;
  button.addEventListener("click", () => print());
}

document.querySelector("form[data-send]")?.submit();

// No page is stored, so going back to a refused form would ask to send it again. This makes the browser open the form anew.
if ("refusedForm" in document.body.dataset) history.replaceState(history.state, "", location.href);

// Going back from the review screen would show the counts from before its verdicts.
addEventListener("pageshow", (event) => { if (event.persisted && document.querySelector(".title .watch")) location.reload(); });

const row = () => document.activeElement.closest("tbody tr, [data-row]");

function move(by) {
  const rows = [...document.querySelectorAll("main tbody tr, [data-row]")].filter((row) => row.querySelector("a"));
  rows[Math.max(0, rows.indexOf(row()) + by)]?.querySelector("a").focus();
}

const shortcuts = {
  "/": () => document.getElementById("find")?.focus(),
  "?": () => open("/check"),
  j: () => move(1),
  k: () => move(-1),
  x: () => row()?.querySelector("[type=checkbox]")?.click(),
};

document.addEventListener("keydown", (event) => {
  const shortcut = shortcuts[event.key?.toLowerCase()];
  const isTyping = event.target.matches("input:not([type=checkbox]), textarea, select");
  if (!shortcut || isTyping || event.ctrlKey || event.altKey || event.metaKey || localStorage.shortcuts === "off") return;
  event.preventDefault();
  shortcut();
});
