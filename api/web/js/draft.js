// Previews a form while the user types. Stores nothing and preserves the input.
//
//   <form data-draft="ID ID">     refreshes these elements after each change
//   <input data-draft="ID">       overrides the elements for this field
//   <button data-draft="ID">      refreshes immediately instead of submitting the form

/** @type {AbortController | undefined} */
let draftRequest;
/** @type {number | undefined} */
let draftTimer;

/**
 * Posts the form and replaces the given elements from the response. Only a button reports a failure.
 * @param {HTMLFormElement} form
 * @param {string} ids
 * @param {HTMLButtonElement} [pressed]
 */
async function refreshDraft(form, ids, pressed) {
  draftRequest?.abort();
  const controller = (draftRequest = new AbortController());
  const body = new URLSearchParams();
  for (const [name, value] of new FormData(form)) body.append(name, String(value));
  if (pressed) body.append(pressed.name, pressed.value);
  const address = form.getAttribute("action") ?? "";
  const options = { method: "POST", body, signal: controller.signal, headers: { "Tessera-Part": ids } };
  const reply = await fetch(address, options).catch(() => undefined);
  const text = reply?.ok && !reply.redirected ? await reply.text().catch(() => undefined) : undefined;
  await waitForRelease();
  if (controller.signal.aborted) return;
  if (pressed) showFailure(text === undefined ? pageText("offline") : undefined);
  if (text === undefined) return;
  const page = new DOMParser().parseFromString(markup.createHTML(text), "text/html");
  const focused = document.activeElement?.id ?? "";
  const open = [...form.querySelectorAll("details[open]")].map((one) => one.id);
  for (const id of ids.split(" ")) {
    const fresh = page.getElementById(id);
    if (fresh) document.getElementById(id)?.replaceWith(document.adoptNode(fresh));
  }
  for (const id of open) document.getElementById(id)?.setAttribute("open", "");
  if (document.activeElement !== document.body) return;
  const next = (pressed && document.querySelector("#rule [autofocus]")) || document.getElementById(focused);
  if (next instanceof HTMLElement) next.focus();
}

document.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("button[data-draft]") : null;
  if (!(button instanceof HTMLButtonElement) || !button.form) return;
  event.preventDefault();
  clearTimeout(draftTimer);
  void refreshDraft(button.form, button.dataset.draft ?? "", button);
});

document.addEventListener("input", (event) => {
  const field = event.target instanceof HTMLElement ? event.target : null;
  const form = field?.closest("form[data-draft]");
  if (!(form instanceof HTMLFormElement)) return;
  clearTimeout(draftTimer);
  // A refresh replaces the fields in #texts, so wait until the user leaves the field.
  if (field?.closest("#texts")) return draftRequest?.abort();
  const ids = field?.dataset.draft ?? form.dataset.draft ?? "";
  draftTimer = setTimeout(() => void refreshDraft(form, ids), 400);
});

document.addEventListener("change", (event) => {
  const form = event.target instanceof Element && event.target.closest("#texts") ? event.target.closest("form") : null;
  if (form) void refreshDraft(form, "rule");
});
