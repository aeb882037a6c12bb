// Previews a token file when it is selected or dropped on the page, and shows import progress.

/** @returns {HTMLFormElement | null} */
function uploadForm() {
  return document.querySelector("form[data-upload]");
}

/**
 * Returns the form data with `params` added.
 * @param {HTMLFormElement} form
 * @param {Record<string, string>} params
 */
function uploadBody(form, params) {
  const body = new FormData(form);
  for (const [name, value] of Object.entries(params)) body.set(name, value);
  return body;
}

/**
 * @param {HTMLFormElement} form
 * @param {boolean} [isNew] whether to detect the format again
 */
async function previewFile(form, isNew = false) {
  const focused = document.activeElement?.id;
  const body = uploadBody(form, { action: "preview" });
  if (isNew) for (const name of ["type", "columns", "update"]) body.delete(name);
  await replacePart(formUrl(form), "preview", { method: "POST", body });
  if (focused) document.getElementById(focused)?.focus();
}

/**
 * Yields the lines of a response as they arrive.
 * @param {ReadableStream<Uint8Array>} stream
 */
async function* linesOf(stream) {
  const reader = stream.getReader();
  const decoder = new TextDecoder();
  let rest = "";
  for (;;) {
    const { done, value } = await reader.read();
    rest += decoder.decode(value, { stream: !done });
    const lines = rest.split("\n");
    rest = lines.pop() ?? "";
    yield* lines;
    if (done) return;
  }
}

/**
 * Reads an import report. Returns the query for the result page, or null if the import was interrupted.
 * @param {ReadableStream<Uint8Array>} stream
 * @param {(done: number, total: number) => void} show
 */
async function readReport(stream, show) {
  /** @type {Record<string, number>} */
  const counts = { created: 0, replaced: 0, unchanged: 0 };
  /** @type {number[]} */
  const left = [];
  let [done, total, unlisted] = [0, 0, 0];
  for await (const line of linesOf(stream)) {
    const report = JSON.parse(line);
    if ("total" in report) {
      total = report.total;
      if (report.unlisted) unlisted = report.unlisted.skipped + report.unlisted.failed;
      for (const row of [...report.skipped, ...report.failed]) left.push(row.line);
    }
    for (const row of report.rows ?? []) {
      if (row.outcome in counts) counts[row.outcome]++;
      else left.push(row.line);
    }
    done += report.rows?.length ?? 0;
    show(done, total);
    if (report.done) {
      const lines = left.sort((one, other) => one - other).slice(0, 20).join(",");
      return new URLSearchParams({ ...counts, left: String(left.length + unlisted), lines });
    }
  }
  return null;
}

/**
 * Imports the previewed file.
 * @param {HTMLFormElement} form
 */
async function importFile(form) {
  const panel = document.getElementById("progress");
  const [bar, text] = [panel?.querySelector("progress"), panel?.querySelector("p")];
  if (!panel || !bar || !text) return;
  const body = uploadBody(form, { action: "import", report: "lines" });
  const startedAt = Date.now();
  bar.removeAttribute("value");
  text.textContent = "";
  panel.hidden = false;
  panel.scrollIntoView({ block: "center" });
  form.inert = true;
  let result;
  try {
    const reply = await fetch(formUrl(form), { method: "POST", body });
    const isReport = reply.headers.get("Content-Type")?.includes("ndjson");
    // The server returned a page instead of a report. Show its message in the preview.
    if (reply.ok && !isReport) {
      panel.hidden = true;
      form.inert = false;
      return await previewFile(form);
    }
    result = isReport && reply.body && await readReport(reply.body, (done, total) => {
      bar.max = Math.max(total, 1);
      bar.value = done;
      const left = Math.ceil(((Date.now() - startedAt) / 1000 / Math.max(done, 1)) * (total - done));
      text.textContent = (panel.dataset.words ?? "").replace("{done}", String(done)).replace("{total}", String(total))
        .replace("{left}", String(left));
    });
  } catch {
    // The connection was lost.
  }
  form.inert = false;
  if (result) location.assign(`${formUrl(form)}?${result}`);
  else text.textContent = panel.dataset.broken ?? "";
}

document.addEventListener("change", (event) => {
  const field = event.target;
  const form = uploadForm();
  const file = form?.elements.namedItem("file");
  if (!form || !(field instanceof HTMLElement) || !form.contains(field)) return;
  if (file instanceof HTMLInputElement && file.files?.length) void previewFile(form, field === file);
});

document.addEventListener("submit", (event) => {
  const form = event.target;
  if (!(form instanceof HTMLFormElement) || form !== uploadForm()) return;
  event.preventDefault();
  const action = event.submitter instanceof HTMLButtonElement ? event.submitter.value : "";
  void (action === "import" ? importFile(form) : previewFile(form));
});

document.addEventListener("dragover", (event) => { if (uploadForm()) event.preventDefault(); });
document.addEventListener("drop", (event) => {
  const form = uploadForm();
  const file = form?.elements.namedItem("file");
  if (!form || !(file instanceof HTMLInputElement) || !event.dataTransfer?.files.length) return;
  event.preventDefault();
  file.files = event.dataTransfer.files;
  void previewFile(form, true);
});
