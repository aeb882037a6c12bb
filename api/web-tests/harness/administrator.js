// Simulates an administrator who finds controls by their visible labels, and counts the clicks.
//
// Pressing a button, link, tab, menu or suggestion counts as a click, as does submitting with Enter. Typing does not.

/** Upper bound on the number of tab stops in a page. */
const MAX_TAB_STOPS = 150;
const PRESSABLE = ["button", "link", "tab", "menuitem", "radio", "checkbox", "option"];

/** Moves the focus to `target` using only Tab and Shift+Tab. */
async function tabTo(page, target) {
  const locate = () => target.evaluate((element) => {
    const focused = document.activeElement;
    if (focused === element) return "here";
    return focused !== document.body && focused.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_PRECEDING ? "above" : "below";
  });
  for (let stop = 0; stop < MAX_TAB_STOPS; stop++) {
    const position = await locate();
    if (position === "here") return;
    await page.keyboard.press(position === "above" ? "Shift+Tab" : "Tab");
  }
  throw new Error(`cannot reach ${target} with the keyboard`);
}

/** Input methods. Each can press a control and focus a field. */
const MOUSE = { press: (_, target) => target.click(), enter: (_, field) => field.focus() };
const KEYBOARD = {
  async press(page, target) {
    await tabTo(page, target);
    const isCheckable = await target.evaluate((element) => element.matches("[type=checkbox], [type=radio]"));
    await page.keyboard.press(isCheckable ? "Space" : "Enter");
  },
  enter: tabTo,
};

export class Administrator {
  clicks = 0;
  #page;
  #input;

  constructor(page, { keyboardOnly = false } = {}) {
    this.#page = page;
    this.#input = keyboardOnly ? KEYBOARD : MOUSE;
  }

  /** Presses the first control whose label starts with `words`. Append `$` to match the whole label. */
  async press(words) {
    const page = this.#page;
    const name = new RegExp(`^\\s*${words}`, "i");
    const found = PRESSABLE.map((role) => page.getByRole(role, { name }));
    const all = [...found, page.locator("summary").filter({ hasText: name })].reduce((one, other) => one.or(other));
    const target = all.filter({ visible: true }).first();
    await target.waitFor();
    this.clicks++;
    await this.#input.press(page, target);
  }

  /** Fills in a field. */
  async fill(label, text) {
    const field = this.#page.getByLabel(label).and(this.#page.locator("input, textarea")).filter({ visible: true }).first();
    await field.waitFor();
    // Wait for the load to finish, because the page may still move the focus.
    await this.#page.waitForLoadState();
    await this.#input.enter(this.#page, field);
    await this.#page.keyboard.press("Control+A");
    await this.#page.keyboard.type(text);
  }

  /** Types into the search field and presses Enter. */
  async search(text) {
    await this.fill("Search", text);
    this.clicks++;
    // A key press does not wait for the next page, and the old page has buttons with the same labels.
    await Promise.all([this.#page.waitForEvent("load"), this.#page.keyboard.press("Enter")]);
  }

  /** Presses a control and selects `file` in the file chooser that opens. */
  async chooseFile(words, file) {
    const chooser = this.#page.waitForEvent("filechooser");
    await this.press(words);
    await (await chooser).setFiles(file);
  }

  /** Waits until the text is visible. */
  async expectText(words) {
    await this.#page.getByText(words).filter({ visible: true }).first().waitFor();
  }

  /** Returns the seed from the page's QR code. */
  async scanQrCode() {
    const link = this.#page.getByRole("link", { name: /open the app/i, includeHidden: true });
    return new URL(await link.getAttribute("href")).searchParams.get("secret");
  }
}
