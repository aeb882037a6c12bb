// Codes and seeds.

// A code sends itself when its last digit is typed.
document.addEventListener("input", (event) => {
  const field = event.target;
  if (!(field instanceof HTMLInputElement) || field.autocomplete !== "one-time-code") return;
  const digits = Number(field.dataset.digits);
  if (digits && field.value.replace(/\s/g, "").length === digits) field.form?.requestSubmit();
});

// A seed does not stay on the screen of somebody who went away, nor in the memory of the browser.
function forgetSecrets() {
  for (const secret of document.querySelectorAll("[data-secret]")) secret.remove();
}
addEventListener("pagehide", forgetSecrets);
if (document.querySelector("[data-secret]")) setTimeout(forgetSecrets, 5 * 60 * 1000);

// A reload must not send the form again that has made it: what was scanned or printed would be void.
const harmless = document.querySelector("[data-address]")?.getAttribute("data-address");
if (harmless) history.replaceState(null, "", harmless);

// After a wrong code the next one can be typed at once.
document.addEventListener("part", () => /** @type {HTMLElement | null} */ (document.querySelector("#confirm .input"))?.focus());
