// Waits for a phone: submits <form data-wait="URL"> once the URL returns 200 instead of 204.

void (async () => {
  const form = document.querySelector("form[data-wait]");
  if (!(form instanceof HTMLFormElement)) return;
  for (const deadline = Date.now() + 30 * 60 * 1000; Date.now() < deadline; ) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    // An administrator's sign-in has no cookie yet, only the form's fields.
    const options = form.querySelector("[name=proof]") ? { method: "POST", body: formBody(form) } : {};
    const reply = await fetch(form.dataset.wait ?? "", options).catch(() => undefined);
    if (reply?.status === 200) return form.requestSubmit();
  }
})();
