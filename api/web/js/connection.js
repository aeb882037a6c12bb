// Reports a lost connection, and keeps a form that cannot be sent on the screen with its input.

/**
 * Returns one of the texts that every page carries for its scripts, in the page's language.
 * @param {string} name
 */
const pageText = (name) => document.getElementById("page-end")?.dataset[name] ?? "";

/**
 * Shows a message above the page until the next request succeeds. Without a text, removes it.
 * @param {string} [text]
 */
function showFailure(text) {
  const old = document.getElementById("failure");
  if (old?.textContent === text) return;
  old?.remove();
  if (text) document.body.append(Object.assign(document.createElement("p"), { id: "failure", role: "alert", textContent: text }));
}

let isReachable = false;

// A browser that is offline may still reach a server on its own machine, so ask before giving up.
window.addEventListener("submit", async (event) => {
  const [form, button] = [event.target, event.submitter];
  if (navigator.onLine || isReachable || !(form instanceof HTMLFormElement) || form.method === "dialog") return;
  event.preventDefault();
  event.stopImmediatePropagation();
  if (!(await fetch("/static/tessera.css", { cache: "no-store" }).catch(() => undefined))) return showFailure(pageText("offline"));
  isReachable = true;
  form.requestSubmit(button);
  isReachable = false;
}, { capture: true });
