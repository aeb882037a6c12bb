// <button data-part="ID"> submits the form and replaces only element ID. Preserves the input, including passwords.
// <form data-submit> submits itself.

for (const form of document.forms) if (form.hasAttribute("data-submit")) form.submit();

document.addEventListener("submit", (event) => {
  const [form, button] = [event.target, event.submitter];
  if (!(form instanceof HTMLFormElement) || !(button instanceof HTMLButtonElement) || !button.dataset.part) return;
  event.preventDefault();
  void replacePart(formUrl(form), button.dataset.part, { method: "POST", body: formBody(form, button) });
});
