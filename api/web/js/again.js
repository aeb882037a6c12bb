// Keeps parts of a page up to date:
//
//   <div id="ID" data-again="URL">   is refreshed every three seconds, unless it is in use
//
// Stops after 30 minutes, so that an unattended page does not keep its session alive. A page that is no longer
// refreshed, for whatever reason, says since when.

void (async () => {
  const deadline = Date.now() + 30 * 60 * 1000;
  /** @param {Element} part */
  const isInUse = (part) => {
    const selected = getSelection();
    return part.contains(document.activeElement) || part.querySelector("details[open]") ||
      (selected && !selected.isCollapsed && selected.containsNode(part, true));
  };
  const liveParts = () => [...document.querySelectorAll("[data-again]")];
  let updatedAt = new Date();
  const markStale = () => {
    const [first] = liveParts();
    if (!first || document.getElementById("stale")) return;
    const time = updatedAt.toLocaleTimeString(document.documentElement.lang, { hourCycle: "h23" });
    first.before(Object.assign(document.createElement("p"), { id: "stale", role: "alert", textContent: pageText("stale").replace("TIME", time) }));
  };
  while (Date.now() < deadline) {
    await new Promise((resolve) => setTimeout(resolve, 3000));
    const parts = liveParts();
    const address = parts[0]?.getAttribute("data-again");
    if (!address || document.hidden) continue;
    // A node that is cut off does not refuse the connection. It never answers.
    const options = { headers: { "Tessera-Part": "again" }, signal: AbortSignal.timeout(20 * 1000) };
    const page = await fetch(address, options).then((reply) => (reply.ok && !reply.redirected ? parsePage(reply) : undefined)).catch(() => undefined);
    await waitForRelease();
    if (!page) markStale();
    if (!page || parts.some(isInUse)) continue;
    for (const part of parts) {
      const fresh = page.getElementById(part.id);
      if (fresh) part.replaceWith(document.adoptNode(fresh));
    }
    updatedAt = new Date();
    document.getElementById("stale")?.remove();
  }
  markStale();
})();
