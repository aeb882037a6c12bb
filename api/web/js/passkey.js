// Runs a WebAuthn request and submits the response with the form.
//
//   <form data-passkey="OPTIONS">   creates a passkey   data-at-once   starts without a click
//   <form data-sign="OPTIONS">      signs a challenge   data-anybody   accepts any user and offers autofill

/** @type {AbortController | undefined} A browser runs one request at a time. */
let deviceRequest;

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || !form.matches("[data-passkey], [data-sign]")) return;
  event.preventDefault();
  void requestCredential(form);
});

/**
 * Decodes the options' binary members. The browser's own parser needs Safari 18.4.
 * @param {string} json
 */
function decodeOptions(json) {
  const decode = (/** @type {string} */ text) => Uint8Array.from(atob(text.replace(/-/g, "+").replace(/_/g, "/")), (letter) => letter.charCodeAt(0));
  const options = JSON.parse(json);
  for (const item of [options.user, options.excludeCredentials, options.allowCredentials].flat()) if (item) item.id = decode(item.id);
  return { ...options, challenge: decode(options.challenge) };
}

/**
 * Avoids `toJSON`, which throws on credentials from password-manager extensions.
 * @param {PublicKeyCredential} credential
 */
function encodeCredential(credential) {
  /** @param {() => unknown} read */
  const optional = (read) => {
    try {
      return read() ?? undefined;
    } catch {
      return undefined;
    }
  };
  const source = /** @type {Record<string, any>} */ (credential.response);
  /** @type {Record<string, unknown>} */
  const response = { transports: optional(() => source.getTransports()) };
  for (const name of ["clientDataJSON", "attestationObject", "authenticatorData", "signature", "userHandle"]) {
    if (source[name]) response[name] = btoa(String.fromCharCode(...new Uint8Array(source[name]))).replace(/\+/g, "-").replace(/\//g, "_").replace(/=/g, "");
  }
  const { id, type } = credential;
  return JSON.stringify({ id, rawId: id, type, response, clientExtensionResults: optional(() => credential.getClientExtensionResults()) });
}

/**
 * @param {HTMLFormElement} form
 * @param {CredentialMediationRequirement} [mediation]
 */
async function requestCredential(form, mediation) {
  deviceRequest?.abort();
  const { signal } = (deviceRequest = new AbortController());
  const problems = [.../** @type {NodeListOf<HTMLElement>} */ (form.querySelectorAll("[data-problem]"))];
  for (const problem of problems) problem.hidden = true;
  try {
    const { passkey, sign = "" } = form.dataset;
    const [publicKey, transaction] = [decodeOptions(passkey || sign), form.transaction?.value];
    const credential = await (passkey ? navigator.credentials.create({ signal, publicKey }) : navigator.credentials.get({ signal, mediation, publicKey }));
    form[passkey ? "attestationResponse" : "otp"].value = encodeCredential(/** @type {PublicKeyCredential} */ (credential));
    // The form may have got a newer challenge meanwhile.
    if (transaction) form.transaction.value = transaction;
    // The sign-in dialog sends its forms itself.
    if (form.dispatchEvent(new Event("signed", { bubbles: true, cancelable: true }))) form.submit();
  } catch (error) {
    if (mediation || signal.aborted) return;
    const name = error instanceof DOMException ? error.name : "";
    const shown = problems.find((problem) => problem.dataset.problem === name) ?? problems.at(-1);
    if (shown) shown.hidden = false;
  }
}

void (async () => {
  const form = document.querySelector("form[data-at-once], form[data-anybody]");
  if (!(form instanceof HTMLFormElement)) return;
  if (form.matches("[data-at-once]")) return requestCredential(form);
  let [isPressed, isStale] = [false, false];
  const offer = async () => (await window.PublicKeyCredential?.isConditionalMediationAvailable?.()) && void requestCredential(form, "conditional");
  // A new request closes the browser's dialog, such as a phone's QR code. While that is open, the page has no focus.
  const renew = () => {
    if (!isStale || isPressed || !document.hasFocus()) return;
    isStale = false;
    void offer();
  };
  form.addEventListener("submit", () => (isPressed = true));
  addEventListener("focus", () => setTimeout(renew, 1000));
  // A challenge is valid for two minutes.
  setInterval(async () => {
    const fresh = (await fetchPage(formUrl(form).href).catch(() => undefined))?.querySelector("form[data-anybody]");
    if (fresh instanceof HTMLFormElement) [form.dataset.sign, form.transaction.value, isStale] = [fresh.dataset.sign, fresh.transaction.value, true];
    renew();
    isPressed = false;
  }, 60 * 1000);
  return offer();
})();
