// A session that has ended costs nobody what they have typed: the sign-in appears over the page, and then the form is sent.

/** After this time without a word from the server the session may be over, in milliseconds. */
const SILENCE = 60 * 1000;
let heardAt = Date.now();
document.addEventListener("part", () => (heardAt = Date.now()));

/**
 * Fetches a page.
 * @param {string} address
 * @param {RequestInit} [wish]
 */
async function fetchPage(address, wish) {
  const reply = await fetch(address, wish);
  return new DOMParser().parseFromString(markup.createHTML(await reply.text()), "text/html");
}

/** Asks for login and password, and for the code if one is needed; ends when somebody is signed in. */
async function signIn() {
  const dialog = document.createElement("dialog");
  dialog.className = "card sign-in";
  document.body.append(dialog);
  let page = await fetchPage("/manage/login?next=/manage/");
  for (;;) {
    const form = page.querySelector("form.door");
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
  const isOurs = form instanceof HTMLFormElement && form.method === "post" && form.matches(".desk :has([name=csrf_token])");
  if (!isOurs || Date.now() - heardAt < SILENCE) return;
  event.preventDefault();
  event.stopImmediatePropagation();
  const session = await fetch("/manage/context");
  if (!session.ok) await signIn();
  heardAt = Date.now();
  form.requestSubmit(button);
}, { capture: true });
