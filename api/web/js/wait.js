// Waits for a phone: submits <form data-wait="URL"> once the URL returns 200 instead of 204.

void (async () => {
  const form = document.querySelector("form[data-wait]");
  if (!(form instanceof HTMLFormElement)) return;
  for (const deadline = Date.now() + 10 * 60 * 1000; Date.now() < deadline; ) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
    const reply = await fetch(form.dataset.wait ?? "").catch(() => undefined);
    if (reply?.status === 200) return form.requestSubmit();
  }
})();
