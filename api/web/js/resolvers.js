// Tests a form and preserves the input: <button data-end="ID"> replaces only element ID from the response.

document.addEventListener("submit", (event) => {
  const button = event.submitter;
  const form = event.target;
  if (!(button instanceof HTMLButtonElement) || !button.dataset.end || !(form instanceof HTMLFormElement)) return;
  event.preventDefault();
  const id = button.dataset.end;
  const body = new FormData(form);
  body.append(button.name, button.value);
  void replacePart(formUrl(form), id, { method: "POST", body }).then(() => document.getElementById(id)?.focus());
});
