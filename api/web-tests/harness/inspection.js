// What every page is checked for. With TESSERA_SHOTS the pictures are kept in that folder.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

export const DEVICES = ["en", "de"].flatMap((locale) => [
  { locale, height: 900, widths: [1440] },
  { locale, height: 844, widths: [390, 320], hasTouch: true },
]);
const RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22a", "wcag22aa", "best-practice"];
/**
 * The rules that colours can break; for the others it is all the same whether a page is light or dark. In German only words are
 * different, and those can only be too long.
 */
const COLOURS = ["color-contrast", "link-in-text-block"];
export const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");
const shots = process.env.TESSERA_SHOTS;

/** What breaks these rules. */
async function violations(page, runOnly) {
  const wish = { runOnly, resultTypes: ["violations"], preload: false };
  const { violations: found } = await page.evaluate((options) => globalThis.axe.run(options), wish);
  return found.flatMap(({ id, help, nodes }) => nodes.map(({ target }) => `${id}: ${help}: ${target.join(" ")}`));
}

/** What is wrong with a page as it is shown now. */
async function faults(page, rules) {
  const found = rules.length > 0 ? await violations(page, rules) : [];
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  return excess > 0 ? [...found, `scrolls sideways by ${excess} pixels`] : found;
}

/** What a finger cannot hit. Links within a text are as high as the text, and a whole row leads where its link does. */
function missed() {
  const high = 43.5;
  const isSmall = (element) => {
    const box = (element.closest("label") ?? element).getBoundingClientRect();
    return element.checkVisibility() && box.height > 1 && box.height < high;
  };
  return [...document.querySelectorAll("button, input:not([type=hidden]), select, summary, .chip, .button")]
    .filter((element) => isSmall(element) && !element.matches(".hidden"))
    .map((element) => `too small for a finger: ${element.textContent.trim() || element.name}`);
}

/** Buttons that lie on a neighbour, as happens in a grid with too few cells. */
function covered() {
  const overlap = (one, other) =>
    Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 &&
    Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 1;
  return [...document.querySelectorAll(".button + .button")]
    .filter((button) => overlap(button.getBoundingClientRect(), button.previousElementSibling.getBoundingClientRect()))
    .map((button) => `lies on another button: ${button.textContent.trim()}`);
}

/** By how many pixels the page is too wide if its text is twice as large. */
async function widthOfLargeText(page) {
  return page.evaluate(() => {
    const style = new CSSStyleSheet();
    style.replaceSync("html { font-size: 200% }");
    document.adoptedStyleSheets = [style];
    const { scrollWidth, clientWidth } = document.documentElement;
    document.adoptedStyleSheets = [];
    return scrollWidth - clientWidth;
  });
}

/** Looks at the page at all widths of a device, light and dark. */
export async function inspect(page, name, { widths, height, locale, hasTouch }) {
  const found = hasTouch ? await page.evaluate(missed) : [];
  if (!hasTouch && (await widthOfLargeText(page)) > 0) found.push("large text scrolls sideways");
  for (const width of widths) {
    await page.setViewportSize({ width, height });
    found.push(...(await page.evaluate(covered)));
    for (const [colorScheme, rules] of [["light", locale === "en" ? RULES : []], ["dark", locale === "en" ? COLOURS : []]]) {
      await page.emulateMedia({ colorScheme });
      found.push(...(await faults(page, rules)).map((fault) => `${width} ${colorScheme}: ${fault}`));
      if (shots) await page.screenshot({ path: join(shots, `${name}-${width}-${colorScheme}-${locale}.png`), fullPage: true });
    }
  }
  return found;
}
