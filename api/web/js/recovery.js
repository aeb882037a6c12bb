// <button data-codes="copy|download|print"> saves the recovery codes on the page. The server never sends them again.

for (const button of /** @type {NodeListOf<HTMLElement>} */ (document.querySelectorAll("button[data-codes]"))) {
  const action = button.dataset.codes;
  // The clipboard is only available over HTTPS.
  button.hidden = action === "copy" && !navigator.clipboard;
  button.addEventListener("click", async () => {
    const codes = [...document.querySelectorAll(".codes li")].map((item) => item.textContent?.replace(" ", ""));
    const text = [document.title, "", ...codes, ""].join("\n");
    if (action === "print") print();
    if (action === "copy") {
      await navigator.clipboard.writeText(text);
      button.textContent = button.dataset.done ?? "";
    }
    if (action === "download") {
      // A `data:` URL would leave the codes in the download history.
      const href = URL.createObjectURL(new Blob([text], { type: "text/plain;charset=utf-8" }));
      Object.assign(document.createElement("a"), { href, download: "recovery-codes.txt" }).click();
    }
  });
}
