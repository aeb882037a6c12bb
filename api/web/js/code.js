// Handles OTP fields and displayed seeds.

// Submit the form when the last digit is typed.
document.addEventListener("input", (event) => {
  const field = event.target;
  if (!(field instanceof HTMLInputElement) || field.autocomplete !== "one-time-code") return;
  const digits = Number(field.dataset.digits);
  if (digits && field.value.replace(/\s/g, "").length === digits) field.form?.requestSubmit();
});

// Many users still press Enter. A second request would cancel the first, which has already used up the code.
let factorSentAt = 0;
window.addEventListener("submit", (event) => {
  if (event.defaultPrevented || !(event.target instanceof Element) || !event.target.matches("#confirm")) return;
  if (Date.now() - factorSentAt < 10 * 1000) event.preventDefault();
  else factorSentAt = Date.now();
});

// Removes seeds from an unattended screen and from the browser's page cache.
function forgetSecrets() {
  for (const secret of document.querySelectorAll("[data-secret]")) secret.remove();
}
addEventListener("pagehide", forgetSecrets);
if (document.querySelector("[data-secret]")) setTimeout(forgetSecrets, 5 * 60 * 1000);

// A reload must not resubmit the form, which would invalidate the scanned or printed secret.
const reloadUrl = document.querySelector("[data-address]")?.getAttribute("data-address");
if (reloadUrl) history.replaceState(null, "", reloadUrl);

// Refocus the field after a wrong code.
document.addEventListener("part", () => /** @type {HTMLElement | null} */ (document.querySelector("#confirm .input"))?.focus());
