// Preserves form input if the session has expired: shows a sign-in dialog, then submits the form.

/** The session may have expired after this long without a response. */
const IDLE_MS = 60 * 1000;
let lastResponseAt = Date.now();
document.addEventListener("part", () => (lastResponseAt = Date.now()));

/**
 * @param {string} address
 * @param {RequestInit} [options]
 */
async function fetchPage(address, options) {
  const reply = await fetch(address, options);
  return new DOMParser().parseFromString(markup.createHTML(await reply.text()), "text/html");
}

/**
 * Returns the next form that is sent, and keeps the browser from sending it. A passkey's form is sent once it is signed.
 * @param {Element} step
 * @returns {Promise<HTMLFormElement>}
 */
function nextSubmission(step) {
  return new Promise((resolve) => {
    const take = (/** @type {Event} */ event) => {
      const form = /** @type {HTMLFormElement} */ (event.target);
      if (event.type === "submit" && form.matches("[data-sign]")) return;
      event.preventDefault();
      event.stopPropagation();
      resolve(form);
    };
    for (const type of ["submit", "signed"]) step.addEventListener(type, take);
  });
}

/** Asks the user to sign in, unless another tab already has, and gives the forms the new CSRF token. */
async function signIn() {
  const dialog = document.createElement("dialog");
  dialog.className = "card sign-in";
  dialog.addEventListener("close", () => dialog.remove());
  let page = await fetchPage("/manage/");
  // The dialog comes first, so that its labels do not refer to the page's fields with the same IDs.
  document.body.prepend(dialog);
  for (;;) {
    const step = page.querySelector("form[action='/manage/login']")?.closest(".narrow");
    if (!step) break;
    for (const heading of step.querySelectorAll("h1, .lead, .to-portal")) heading.remove();
    dialog.replaceChildren(document.adoptNode(step));
    if (!dialog.open) dialog.showModal();
    page = await fetchPage("/manage/login", { method: "POST", body: formBody(await nextSubmission(step)) });
  }
  dialog.remove();
  const fresh = page.querySelector("input[name=csrf_token]");
  if (!(fresh instanceof HTMLInputElement)) return;
  for (const field of document.querySelectorAll("input[name=csrf_token]")) field.setAttribute("value", fresh.value);
}

let isResubmitting = false;

document.addEventListener("submit", async (event) => {
  const [form, button] = [event.target, event.submitter];
  if (isResubmitting || !(form instanceof HTMLFormElement) || !form.closest(".sheet")) return;
  const token = form.querySelector("[name=csrf_token]")?.getAttribute("value");
  if (!token) return;
  // Signing out or in again in another tab changes the cookie.
  const isSameSession = document.cookie.includes(token);
  if (isSameSession && Date.now() - lastResponseAt < IDLE_MS) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  try {
    const status = isSameSession ? (await fetch("/manage/context")).status : 401;
    if (status >= 500) return showFailure(pageText("offline"));
    if (status >= 400) await signIn();
  } catch {
    document.querySelector("dialog.sign-in")?.remove();
    return showFailure(pageText("offline"));
  }
  showFailure();
  lastResponseAt = Date.now();
  isResubmitting = true;
  form.requestSubmit(button);
  isResubmitting = false;
}, { capture: true });
