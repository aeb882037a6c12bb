// Polls the audit log for new rows until the user scrolls, types or opens a row.

/** Each poll adds a row to the audit log, so keep the rate low. */
const POLL_INTERVAL_MS = 5000;
/** Stops polling on an unattended page. */
const MAX_POLLS = 120;

/** @type {number | undefined} */
let following;

/** @param {boolean} enabled */
function follow(enabled) {
  clearInterval(following);
  following = undefined;
  if (enabled) {
    let polls = 0;
    following = setInterval(() => {
      if (document.hidden) return;
      if (++polls > MAX_POLLS) follow(false);
      else void refreshAudit();
    }, POLL_INTERVAL_MS);
    scrollTo(0, 0);
    void refreshAudit();
  }
  showFollowing();
}

async function refreshAudit() {
  const address = new URL(location.href);
  for (const name of ["page", "until"]) address.searchParams.delete(name);
  if (!(await replacePart(address, "found"))) follow(false);
}

function showFollowing() {
  document.querySelector("[data-follow]")?.setAttribute("aria-pressed", String(following !== undefined));
}

document.addEventListener("click", (event) => {
  const button = event.target instanceof Element ? event.target.closest("[data-follow]") : null;
  if (button) follow(following === undefined);
});
document.addEventListener("part", showFollowing);
document.addEventListener("scroll", () => { if (following !== undefined && scrollY > 0) follow(false); }, { passive: true });
for (const type of ["input", "toggle"]) {
  document.addEventListener(type, () => { if (following !== undefined) follow(false); }, { capture: true });
}
