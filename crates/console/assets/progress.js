// Shows how far a package is, and loads the page again when it is done.

const bar = document.getElementById("progress"), step = document.getElementById("step");

/** @param {HTMLProgressElement} bar */
async function follow(bar) {
  const answer = await fetch(bar.dataset.address ?? "").catch(() => null);
  if (answer) {
    /** @type {{ step: string, done: number, total: number } | null} */
    const told = await answer.json().catch(() => null);
    if (!told) return location.reload();
    if (step) step.textContent = told.step;
    if (told.total > 0) bar.value = told.done / told.total;
  }
  setTimeout(() => follow(bar), 1000);
}

if (bar instanceof HTMLProgressElement) void follow(bar);
export {};
