// Reports a lost connection, keeps a form that cannot be sent on the screen with its input, and sends a form only once.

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

/** An answer of this age still counts as proof that the node is there. */
const FRESH_MS = 2000;
const PROBE_TIMEOUT_MS = 10 * 1000;
const REPEAT_MS = 10 * 1000;
let [answeredAt, isResending] = [performance.now(), false];
/** The form that is loading the next page. */
let pending = { content: "", until: 0 };
window.addEventListener("pageshow", () => (pending.until = 0));

/**
 * Holds a submission back until the node has answered. Without an answer, the form stays.
 * @param {SubmitEvent} event
 * @param {HTMLFormElement} form
 */
async function sendIfReachable(event, form) {
  event.preventDefault();
  event.stopImmediatePropagation();
  const options = { method: "HEAD", signal: AbortSignal.timeout(PROBE_TIMEOUT_MS) };
  const reply = await fetch("/static/tessera.css", { ...options, cache: "no-store" }).catch(() => undefined);
  // A load balancer answers for nodes that have all stopped.
  if ((reply?.status ?? 503) >= 500) {
    pending.until = 0;
    return showFailure(pageText("offline"));
  }
  showFailure();
  [answeredAt, isResending] = [performance.now(), true];
  form.requestSubmit(event.submitter);
  isResending = false;
}

// A browser that is offline may still reach a server on its own machine, so ask before giving up.
window.addEventListener("submit", (event) => {
  const form = event.target;
  if (!navigator.onLine && !isResending && form instanceof HTMLFormElement && form.method !== "dialog") void sendIfReachable(event, form);
}, { capture: true });

// This is for the forms that load a page. They would end on the browser's error page, without their input, and a second
// click would cancel the first request, whose result the user would then never see.
window.addEventListener("submit", (event) => {
  const form = event.target;
  if (event.defaultPrevented || isResending || !(form instanceof HTMLFormElement) || form.getAttribute("method") !== "post") return;
  const content = `${formUrl(form)} ${formBody(form, event.submitter)}`;
  if (content === pending.content && Date.now() < pending.until) return event.preventDefault();
  pending = { content, until: Date.now() + REPEAT_MS };
  if (performance.now() - answeredAt >= FRESH_MS) void sendIfReachable(event, form);
});
