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

/** Shows the sign-in dialog and resolves when the user is signed in. */
async function signIn() {
  const dialog = document.createElement("dialog");
  dialog.className = "card sign-in";
  document.body.append(dialog);
  let page = await fetchPage("/manage/login?next=/manage/");
  for (;;) {
    const form = page.querySelector("form.form-card");
    if (!(form instanceof HTMLFormElement)) break;
    dialog.replaceChildren(document.adoptNode(form));
    if (!dialog.open) dialog.showModal();
    const sent = await new Promise((resolve) => form.addEventListener("submit", resolve, { once: true }));
    sent.preventDefault();
    sent.stopPropagation();
    const body = new URLSearchParams();
    for (const [name, value] of new FormData(form)) body.append(name, String(value));
    page = await fetchPage("/manage/login", { method: "POST", body });
  }
  dialog.remove();
  const fresh = page.querySelector("input[name=csrf_token]");
  for (const field of document.querySelectorAll("input[name=csrf_token]")) {
    if (field instanceof HTMLInputElement && fresh instanceof HTMLInputElement) field.value = fresh.value;
  }
}

document.addEventListener("submit", async (event) => {
  const [form, button] = [event.target, event.submitter];
  const isOurs = form instanceof HTMLFormElement && form.method === "post" && form.matches(".admin-layout :has([name=csrf_token])");
  if (!isOurs || Date.now() - lastResponseAt < IDLE_MS) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  const session = await fetch("/manage/context");
  if (!session.ok) await signIn();
  lastResponseAt = Date.now();
  form.requestSubmit(button);
}, { capture: true });
