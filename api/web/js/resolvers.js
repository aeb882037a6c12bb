// Tries out a form and keeps what was typed: <button data-end="ID"> replaces only the element ID with that of the answer.

document.addEventListener("submit", (event) => {
  const button = event.submitter;
  const form = event.target;
  if (!(button instanceof HTMLButtonElement) || !button.dataset.end || !(form instanceof HTMLFormElement)) return;
  event.preventDefault();
  const id = button.dataset.end;
  const body = new FormData(form);
  body.append(button.name, button.value);
  void replacePart(addressOf(form), id, { method: "POST", body }).then(() => document.getElementById(id)?.focus());
});
