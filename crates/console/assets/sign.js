// Has a passkey sign the text that the page shows. The challenge is made here, from that text and from nothing else.

export const hex = (buffer) => Array.from(new Uint8Array(buffer), (byte) => byte.toString(16).padStart(2, "0")).join("");
export const bytes = (text) => Uint8Array.from(text.match(/../g), (pair) => parseInt(pair, 16));

async function sign(form) {
  const shown = new TextEncoder().encode(document.getElementById("assent").textContent);
  const own = form.dataset.credentials.split(" ").filter(Boolean);
  const { rawId, response } = await navigator.credentials.get({
    publicKey: {
      challenge: await crypto.subtle.digest("SHA-256", shown),
      rpId: form.dataset.rp || undefined,
      userVerification: "required",
      // Phones are not offered: they need the internet.
      hints: ["security-key", "client-device"],
      allowCredentials: own.map((id) => ({ type: "public-key", id: bytes(id), transports: ["usb", "nfc", "internal"] })),
    },
  });
  form.elements._credential_id.value = hex(rawId);
  form.elements._authenticator_data.value = hex(response.authenticatorData);
  form.elements._client_data.value = hex(response.clientDataJSON);
  form.elements._signature.value = hex(response.signature);
}

for (const form of document.querySelectorAll("form[data-sign]")) {
  const [button, failed] = [form.querySelector("button"), form.querySelector("[role=alert]")];
  if (!window.PublicKeyCredential) {
    button.disabled = true;
    form.querySelector("[data-no-passkeys]").hidden = false;
  }
  form.addEventListener("submit", async (event) => {
    event.preventDefault();
    button.disabled = failed.hidden = true;
    try {
      await sign(form);
      form.submit();
    } catch {
      button.disabled = failed.hidden = false;
      button.focus();
    }
  });
}

// A second signature goes on at another console. If that one is down, "back" shows this page with the others.
const elsewhere = document.getElementById("elsewhere");
if (elsewhere && !history.state) {
  history.replaceState("left", "");
  addEventListener("load", () => setTimeout(() => location.assign(elsewhere.href)));
}
