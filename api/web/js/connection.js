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

// A form that loads a page would end on the browser's error page, without its input. Waiting for an answer at every
// submission would slow all of them down, so the page asks while the user is still on the way to the button.
const PROBE_INTERVAL_MS = 2000;
let [isReachable, probedAt, isResending] = [true, 0, false];
/** The form that is loading the next page. */
let pending = { content: "", until: 0 };

async function probe() {
  probedAt = Date.now();
  const reply = await fetch("/static/tessera.css", { method: "HEAD", cache: "no-store" }).catch(() => undefined);
  // A load balancer answers for nodes that have all stopped.
  const wasReachable = isReachable;
  isReachable = (reply?.status ?? 503) < 500;
  // Leaving the page also aborts the request.
  if (isReachable !== wasReachable && Date.now() >= pending.until) showFailure(isReachable ? undefined : pageText("offline"));
  return isReachable;
}

for (const type of ["keydown", "input", "pointerover"]) {
  document.addEventListener(type, (event) => {
    const isInForm = event.target instanceof Element && event.target.closest("form[method=post]");
    if (isInForm && Date.now() - probedAt >= PROBE_INTERVAL_MS) void probe();
  });
}

// A browser that is offline may still reach a server on its own machine, and a node may be back, so ask before giving up.
window.addEventListener("submit", async (event) => {
  const [form, button] = [event.target, event.submitter];
  if ((navigator.onLine && isReachable) || isResending || !(form instanceof HTMLFormElement) || form.method === "dialog") return;
  event.preventDefault();
  event.stopImmediatePropagation();
  if (!(await probe())) return showFailure(pageText("offline"));
  showFailure();
  isResending = true;
  form.requestSubmit(button);
  isResending = false;
}, { capture: true });

// A second click would cancel the first request, whose result the user would then never see.
const REPEAT_MS = 10 * 1000;
window.addEventListener("pageshow", () => (pending.until = 0));

window.addEventListener("submit", (event) => {
  const form = event.target;
  if (event.defaultPrevented || !(form instanceof HTMLFormElement) || form.getAttribute("method") !== "post") return;
  const content = `${formUrl(form)} ${formBody(form, event.submitter)}`;
  if (content === pending.content && Date.now() < pending.until) return event.preventDefault();
  pending = { content, until: Date.now() + REPEAT_MS };
});
