// Tells a browser that could not run console.js that it is too old. So this is no module, and keeps to the oldest syntax.

function tellIfTooOld() {
  var note = document.getElementById("too-old");
  if (note) note.removeAttribute("hidden");
}

window.addEventListener("load", tellIfTooOld);
