// Tries what the console needs of this browser. Each result reads "no" until it is found to work.

const plays = (codec) => document.createElement("video").canPlayType(`video/mp4; codecs="${codec}"`);
const checks = {
  script: () => true,
  passkeys: () => window.PublicKeyCredential,
  // newer getPublicKey: this asks for it.
  "new-key": () => window.AuthenticatorAttestationResponse?.prototype.getPublicKey,
  "own-key": () => window.PublicKeyCredential?.isUserVerifyingPlatformAuthenticatorAvailable().catch(() => false),
  h264: () => plays("avc1.640028"),
  h265: () => plays("hvc1.1.6.L120.90"),
  width: () => screen.width >= 1280,
};

document.querySelectorAll("[data-check]").forEach(async (result) => {
  if (await checks[result.dataset.check]()) for (const answer of result.children) answer.hidden = !answer.hidden;
});

const shortcuts = document.getElementById("shortcuts");
shortcuts.checked = localStorage.shortcuts !== "off";
shortcuts.addEventListener("change", () => (localStorage.shortcuts = shortcuts.checked ? "on" : "off"));
