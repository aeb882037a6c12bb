// Somebody at the screen who knows only the words on the page, and counts clicks.
//
// A click is a press of a button, a link, a tab, a menu or a suggestion, or Enter that submits. Typing is free.

/** More stops than any page has. */
const STOPS_MAX = 150;
const PRESSABLE = ["button", "link", "tab", "menuitem", "radio", "checkbox", "option"];

/** Moves the focus there as a person does who has no mouse: with Tab, and backwards if it is further up. */
async function reach(page, target) {
  const where = () => target.evaluate((element) => {
    const focused = document.activeElement;
    if (focused === element) return "here";
    return focused !== document.body && focused.compareDocumentPosition(element) & Node.DOCUMENT_POSITION_PRECEDING ? "above" : "below";
  });
  for (let stop = 0; stop < STOPS_MAX; stop++) {
    const place = await where();
    if (place === "here") return;
    await page.keyboard.press(place === "above" ? "Shift+Tab" : "Tab");
  }
  throw new Error(`the keyboard does not reach ${target}`);
}

/** How things are pressed and fields are found. */
const MOUSE = { press: (_, target) => target.click(), enter: (_, field) => field.focus() };
const KEYS = {
  async press(page, target) {
    await reach(page, target);
    const isTicked = await target.evaluate((element) => element.matches("[type=checkbox], [type=radio]"));
    await page.keyboard.press(isTicked ? "Space" : "Enter");
  },
  enter: reach,
};

export class Administrator {
  clicks = 0;
  #page;
  #hands;

  constructor(page, { keysOnly = false } = {}) {
    this.#page = page;
    this.#hands = keysOnly ? KEYS : MOUSE;
  }

  /** Presses whatever begins with these words: a button, a link, a part that unfolds. With `$` behind them they are all it says. */
  async presses(words) {
    const page = this.#page;
    const name = new RegExp(`^\\s*${words}`, "i");
    const found = PRESSABLE.map((role) => page.getByRole(role, { name }));
    const all = [...found, page.locator("summary").filter({ hasText: name })].reduce((one, other) => one.or(other));
    const target = all.filter({ visible: true }).first();
    await target.waitFor();
    this.clicks++;
    await this.#hands.press(page, target);
  }

  /** Fills in a field. */
  async types(label, text) {
    const field = this.#page.getByLabel(label).and(this.#page.locator("input, textarea")).filter({ visible: true }).first();
    await field.waitFor();
    // Nobody types while the page is still loading and puts the focus where it wants it.
    await this.#page.waitForLoadState();
    await this.#hands.enter(this.#page, field);
    await this.#page.keyboard.press("Control+A");
    await this.#page.keyboard.type(text);
  }

  /** Types into the search, and presses Enter. */
  async searches(text) {
    await this.types("Search", text);
    this.clicks++;
    // A key press does not wait for the next page, and the old page has buttons with the same labels.
    await Promise.all([this.#page.waitForEvent("load"), this.#page.keyboard.press("Enter")]);
  }

  /** Chooses a file, which the computer asks for once something is pressed. */
  async chooses(words, file) {
    const asked = this.#page.waitForEvent("filechooser");
    await this.presses(words);
    await (await asked).setFiles(file);
  }

  /** Waits until the page says this. */
  async reads(words) {
    await this.#page.getByText(words).filter({ visible: true }).first().waitFor();
  }

  /** Holds a phone in front of the page: returns the seed that the QR code has. */
  async scans() {
    const link = this.#page.getByRole("link", { name: /open the app/i, includeHidden: true });
    return new URL(await link.getAttribute("href")).searchParams.get("secret");
  }
}
