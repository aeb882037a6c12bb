// Handles OTP fields, and forms that must not be sent twice.

// Submit the form when the last digit is typed.
document.addEventListener("input", (event) => {
  const field = event.target;
  if (!(field instanceof HTMLInputElement) || field.autocomplete !== "one-time-code") return;
  const digits = Number(field.dataset.digits);
  if (digits && field.value.replace(/\s/g, "").length === digits) field.form?.requestSubmit();
});

// A second request would cancel the first, which has already used up a code or made recovery codes. Many users press
// Enter after the last digit, or tap twice on a slow network.
/** @type {Map<Element, number>} */
const sentAt = new Map();
addEventListener("pageshow", () => sentAt.clear());
window.addEventListener("submit", (event) => {
  const form = event.target;
  if (event.defaultPrevented || !(form instanceof Element) || !form.matches("#confirm, .in-portal form")) return;
  if (Date.now() - (sentAt.get(form) ?? 0) < 10 * 1000) event.preventDefault();
  else sentAt.set(form, Date.now());
});

// Refocus the field after a wrong code.
document.addEventListener("part", () => /** @type {HTMLElement | null} */ (document.querySelector("#confirm .input"))?.focus());
