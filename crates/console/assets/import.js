// Puts the chosen file into its form as text.

const BYTES_MAX = 600000;
const chosen = /** @type {HTMLInputElement} */ (document.getElementById("chosen"));
const field = /** @type {HTMLInputElement} */ (chosen.form?.elements.namedItem("file"));

chosen.onchange = async () => {
  const file = chosen.files?.[0], fits = !file || file.size <= BYTES_MAX;
  chosen.setCustomValidity(fits ? "" : chosen.dataset.large ?? "");
  const bytes = file && fits ? new Uint8Array(await file.arrayBuffer()) : [];
  field.value = btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));
};
