// Accessibility and layout checks for every page. Set TESSERA_SHOTS to a directory to save screenshots.

import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

import { IS_FULL_SIZE } from "./size.js";

const shots = process.env.TESSERA_SHOTS;
const desktop = (locale) => ({ locale, height: 900, widths: [1440] });
const phone = (locale) => ({ locale, height: 844, widths: [390, 320], hasTouch: true });
/** German has the longer words, so a German phone is the hardest layout. */
export const DEVICES = [desktop("en"), ...(IS_FULL_SIZE || shots ? [phone("en"), desktop("de")] : []), phone("de")];
const RULES = ["wcag2a", "wcag2aa", "wcag21a", "wcag21aa", "wcag22a", "wcag22aa", "best-practice"];
/**
 * The only rules that depend on the colour scheme. German pages differ only in their text, so they are checked for
 * layout alone.
 */
const COLOUR_RULES = ["color-contrast", "link-in-text-block"];
export const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** Returns the violations of the given axe rules. */
async function violations(page, runOnly) {
  const axeOptions = { runOnly, resultTypes: ["violations"], preload: false };
  const { violations: found } = await page.evaluate((options) => globalThis.axe.run(options), axeOptions);
  return found.flatMap(({ id, help, nodes }) => nodes.map(({ target }) => `${id}: ${help}: ${target.join(" ")}`));
}

/** Returns the page's accessibility violations and horizontal overflow. */
async function findIssues(page, rules) {
  const found = rules.length > 0 ? await violations(page, rules) : [];
  const excess = await page.evaluate(() => document.documentElement.scrollWidth - document.documentElement.clientWidth);
  return excess > 0 ? [...found, `scrolls sideways by ${excess} pixels`] : found;
}

/** Finds touch targets that are too small. Links are exempt: they are either inline or cover a whole row. */
function findSmallTargets() {
  const minHeight = 43.5;
  const isSmall = (element) => {
    const box = (element.closest("label") ?? element).getBoundingClientRect();
    return element.checkVisibility() && box.height > 1 && box.height < minHeight;
  };
  return [...document.querySelectorAll("button, input:not([type=hidden]), select, summary, .chip, .button")]
    .filter((element) => isSmall(element) && !element.matches(".hidden"))
    .map((element) => `touch target too small: ${element.textContent.trim() || element.name}`);
}

/** Finds buttons that overlap a neighbour, as happens in a grid with too few cells. */
function findOverlaps() {
  const overlap = (one, other) =>
    Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1 &&
    Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 1;
  return [...document.querySelectorAll(".button + .button")]
    .filter((button) => overlap(button.getBoundingClientRect(), button.previousElementSibling.getBoundingClientRect()))
    .map((button) => `overlaps another button: ${button.textContent.trim()}`);
}

/** Returns the horizontal overflow in pixels at 200% text size. */
async function largeTextOverflow(page) {
  return page.evaluate(() => {
    const style = new CSSStyleSheet();
    style.replaceSync("html { font-size: 200% }");
    document.adoptedStyleSheets = [style];
    const { scrollWidth, clientWidth } = document.documentElement;
    document.adoptedStyleSheets = [];
    return scrollWidth - clientWidth;
  });
}

/** Returns the colour schemes to check, each with its axe rules. */
function schemesFor(locale) {
  if (locale === "en") return { light: RULES, dark: COLOUR_RULES };
  return IS_FULL_SIZE || shots ? { light: [], dark: [] } : { light: [] };
}

/** Checks the page at each of the device's widths. */
export async function inspect(page, name, device) {
  const { widths, height, locale, hasTouch } = device;
  const found = hasTouch ? await page.evaluate(findSmallTargets) : [];
  if (!hasTouch && (await largeTextOverflow(page)) > 0) found.push("large text scrolls sideways");
  for (const width of widths) {
    await page.setViewportSize({ width, height });
    found.push(...(await page.evaluate(findOverlaps)));
    for (const [colorScheme, rules] of Object.entries(schemesFor(locale))) {
      await page.emulateMedia({ colorScheme });
      found.push(...(await findIssues(page, rules)).map((issue) => `${width} ${colorScheme}: ${issue}`));
      if (shots) await page.screenshot({ path: join(shots, `${name}-${width}-${colorScheme}-${locale}.png`), fullPage: true });
    }
  }
  return found;
}
