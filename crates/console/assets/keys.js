// Has the browser make a passkey, and sends its public half. The key proves itself on the next page, so no attestation is read.

import { bytes, hex } from "./sign.js";

const form = document.querySelector("form[data-make]");
const [button, failed] = [form.querySelector("button"), form.querySelector("[role=alert]")];
const random = () => crypto.getRandomValues(new Uint8Array(32));

// newer getPublicKey: this asks for it first, or a key would be made that nobody can register.
if (!window.AuthenticatorAttestationResponse?.prototype.getPublicKey) {
  button.disabled = true;
  document.getElementById("cannot-make").hidden = false;
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  button.disabled = failed.hidden = true;
  const { rp, person, credentials } = form.dataset;
  try {
    const { rawId, response } = await navigator.credentials.create({
      publicKey: {
        challenge: random(),
        rp: { id: rp, name: "证据库房" },
        user: { id: random(), name: person, displayName: person },
        // ES256, RS256 and EdDSA.
        pubKeyCredParams: [-7, -257, -8].map((alg) => ({ type: "public-key", alg })),
        authenticatorSelection: { residentKey: "required", requireResidentKey: true, userVerification: "required" },
        excludeCredentials: credentials.split(" ").filter(Boolean).map((id) => ({ type: "public-key", id: bytes(id) })),
        hints: ["security-key", "client-device"],
        attestation: "none",
      },
    });
    // newer getPublicKey: without it the button is disabled.
    form.elements._public_key.value = hex(response.getPublicKey());
    form.elements._new_credential.value = hex(rawId);
    form.submit();
  } catch {
    button.disabled = failed.hidden = false;
    button.focus();
  }
});
