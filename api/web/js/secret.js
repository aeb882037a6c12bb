// Guards the seeds and recovery codes that a page shows once, which are marked with `data-secret`.

/** Hides them from passers-by. Installing an app takes longer than this, so the user can show them again. */
const COVER_AFTER_MS = 5 * 60 * 1000;
const FORGET_AFTER_MS = 60 * 60 * 1000;

// A reload must not resubmit the form, which would invalidate the scanned or printed secret.
const reloadUrl = document.querySelector("[data-address]")?.getAttribute("data-address");
if (reloadUrl) history.replaceState(null, "", reloadUrl);

const secrets = () => [...document.querySelectorAll("[data-secret]")];

/**
 * Says in place of the secrets why they are not there.
 * @param {string} text
 * @param {HTMLElement} action
 */
function explainSecrets(text, action) {
  document.getElementById("covered")?.remove();
  const note = Object.assign(document.createElement("p"), { id: "covered", role: "status" });
  action.className = "button";
  note.append(text, action);
  secrets().at(-1)?.after(note);
}

function coverSecrets() {
  const button = Object.assign(document.createElement("button"), { type: "button", textContent: pageText("show") });
  explainSecrets(pageText("covered"), button);
  for (const secret of secrets()) secret.setAttribute("data-secret", "covered");
  button.addEventListener("click", () => {
    button.parentElement?.remove();
    for (const secret of secrets()) secret.setAttribute("data-secret", "");
    setTimeout(() => secrets().length && coverSecrets(), COVER_AFTER_MS);
  });
}

/** Also keeps them out of the browser's page cache. */
function forgetSecrets() {
  if (secrets().length === 0) return;
  const href = location.pathname + location.search;
  explainSecrets(pageText("forgotten"), Object.assign(document.createElement("a"), { href, textContent: pageText("continue") }));
  for (const secret of secrets()) secret.remove();
}

addEventListener("pagehide", forgetSecrets);
if (secrets().length > 0) {
  setTimeout(coverSecrets, COVER_AFTER_MS);
  setTimeout(forgetSecrets, FORGET_AFTER_MS);
}
