// @ts-check
// Checks that the manual and its screenshots belong together.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("../../../", import.meta.url));
export const PICTURES_DIR = join(ROOT, "docs/pictures");
/** A drawing, and the plots of benches/compare.py and overload.py. */
const NOT_SCREENSHOTS = ["concepts.svg", "rate-latency.png", "overload.png"];
const EMBEDDED = /(?:!\[[^\]]+\]\(|<img src=")[\w./]*pictures\/([\w.-]+)/g;

/**
 * Returns the differences.
 * @param {Map<string, string[]>} taken The file name of each screenshot, and the values that were typed for it.
 */
export function checkManual(taken) {
  const paths = readdirSync(join(ROOT, "docs"), { recursive: true }).map((path) => `docs/${path}`).filter((path) => path.endsWith(".md"));
  const pages = ["README.md", ...paths].map((path) => {
    const text = readFileSync(join(ROOT, path), "utf8");
    return { path, text, pictures: [...text.matchAll(EMBEDDED)].map(([, file]) => file) };
  });
  const stored = readdirSync(PICTURES_DIR);
  const problems = [];
  for (const file of new Set([...stored, ...taken.keys()])) {
    if (!stored.includes(file)) problems.push(`docs/pictures lacks ${file}.`);
    if (!taken.has(file) && !NOT_SCREENSHOTS.includes(file)) problems.push(`The script does not make ${file}.`);
    if (!pages.some(({ pictures }) => pictures.includes(file))) problems.push(`No page shows ${file}.`);
  }
  for (const { path, text, pictures } of pages.filter(({ path }) => /^docs\/(guides|linotp)\//.test(path))) {
    if (path.startsWith("docs/guides/") && !pictures.some((file) => taken.has(file))) problems.push(`${path} has no screenshot.`);
    for (const file of pictures) {
      const missing = taken.get(file)?.filter((value) => !text.includes(value)) ?? [];
      if (missing.length > 0) problems.push(`${file} shows values that ${path} does not use: ${missing.join(", ")}`);
    }
  }
  return problems;
}
