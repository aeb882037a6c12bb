// Keyboard shortcuts: "/" searches, "?" shows help, and "g" plus a letter opens a page. List shortcuts need the focus
// in the list. Users can disable shortcuts, for example for speech input.

/** The localStorage key. */
const KEYS_OFF = "tessera-keys-off";
/** Time allowed for the letter after "g". */
const GO_TIMEOUT_MS = 1500;
let goPressedAt = -GO_TIMEOUT_MS;

const keySwitch = document.querySelector("#shortcuts input");
if (keySwitch instanceof HTMLInputElement) keySwitch.checked = !localStorage.getItem(KEYS_OFF);

/**
 * Returns false if the key is not a global shortcut.
 * @param {KeyboardEvent} event
 */
function handleGlobalKey({ key, timeStamp }) {
  const link = timeStamp - goPressedAt < GO_TIMEOUT_MS && document.querySelector(`nav a[data-key="${CSS.escape(key)}"]`);
  goPressedAt = key === "g" ? timeStamp : -GO_TIMEOUT_MS;
  const shortcuts = document.getElementById("shortcuts");
  const search = document.querySelector("input[type=search]");
  if (link instanceof HTMLElement) {
    link.click();
  } else if (key === "?" && shortcuts) {
    shortcuts.togglePopover();
  } else if (key === "/" && search instanceof HTMLInputElement) {
    search.focus();
    search.select();
  } else {
    return false;
  }
  return true;
}

/**
 * Toggles a row or, with Shift, selects all rows up to the last selected one.
 * @param {Element} row
 * @param {boolean} isRange
 */
function toggleRow(row, isRange) {
  const boxes = [...(row.parentElement?.querySelectorAll("input[type=checkbox]") ?? [])];
  const index = boxes.findIndex((box) => row.contains(box));
  const last = boxes.findIndex((box) => "last" in /** @type {HTMLElement} */ (box).dataset);
  const [from, to] = isRange && last >= 0 ? [Math.min(index, last), Math.max(index, last)] : [index, index];
  for (const box of boxes.slice(from, to + 1)) {
    if (box instanceof HTMLInputElement && (box.checked === false || !isRange)) box.click();
  }
  for (const [at, box] of boxes.entries()) /** @type {HTMLElement} */ (box).toggleAttribute("data-last", at === index);
}

/** @param {Event} event */
function isTyping(event) {
  const target = event.target;
  return target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|SELECT|TEXTAREA)$/.test(target.tagName) &&
    !(target instanceof HTMLInputElement && target.type === "checkbox"));
}

/**
 * Returns the link of the next or previous row.
 * @param {Element} row
 * @param {number} step
 */
function adjacentRowLink(row, step) {
  const sibling = step > 0 ? row.nextElementSibling : row.previousElementSibling;
  return sibling?.querySelector("a.whole");
}

document.addEventListener("keydown", (event) => {
  if (event.ctrlKey || event.metaKey || event.altKey) return;
  const target = event.target;
  if (event.key === "ArrowDown" && target instanceof HTMLInputElement && target.type === "search") {
    const first = document.querySelector("#found a.whole, #found .people a");
    if (first instanceof HTMLElement) first.focus();
    return;
  }
  if (isTyping(event) || localStorage.getItem(KEYS_OFF)) return;
  if (handleGlobalKey(event)) {
    event.preventDefault();
    return;
  }
  const pane = document.querySelector(".pane .title a");
  if (event.key === "Escape" && pane instanceof HTMLElement && !document.querySelector(":popover-open")) pane.click();
  const row = target instanceof Element ? target.closest("tbody tr") : null;
  if (!row) return;
  const steps = { ArrowDown: 1, j: 1, ArrowUp: -1, k: -1 };
  if (event.key in steps) {
    const next = adjacentRowLink(row, steps[/** @type {keyof typeof steps} */ (event.key)]);
    if (next instanceof HTMLElement) {
      event.preventDefault();
      next.focus();
    }
  } else if (event.key.toLowerCase() === "x") {
    toggleRow(row, event.shiftKey);
  }
});

// The header checkbox selects all rows. The pane shows the count.
document.addEventListener("change", (event) => {
  const changed = event.target;
  if (!(changed instanceof HTMLInputElement) || changed.type !== "checkbox") return;
  if (changed === keySwitch) {
    if (changed.checked) localStorage.removeItem(KEYS_OFF);
    else localStorage.setItem(KEYS_OFF, "yes");
    return;
  }
  if ("all" in changed.dataset) {
    for (const box of changed.closest("table")?.querySelectorAll("tbody input") ?? []) {
      if (box instanceof HTMLInputElement) box.checked = changed.checked;
    }
  }
  const count = document.querySelector("[data-count]");
  if (count) count.textContent = `${document.querySelectorAll("tbody :checked").length} `;
});
