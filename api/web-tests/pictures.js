// Generates the README screenshots from test data. Set TESSERA_BIN to the server binary.
// Requires `pngquant` to compress the files.

import { execFileSync } from "node:child_process";
import { mkdirSync, statSync } from "node:fs";
import { fileURLToPath } from "node:url";

import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures, REALM } from "./harness/fixtures.js";

const OUTPUT_DIR = fileURLToPath(new URL("../../docs/pictures/", import.meta.url));
const PICTURES = {
  tokens: "/manage/tokens/TOTP0001A3F2",
  person: `/manage/users/${REALM}/alice`,
};
/** Keeps screenshots small, because they stay in the Git history. */
const MAX_BYTES = 100_000;

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
await fixtures.enrollSamples();
const browser = await openBrowser(cluster);
const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies, viewport: { width: 1280, height: 800 } }));
mkdirSync(OUTPUT_DIR, { recursive: true });
for (const [name, address] of Object.entries(PICTURES)) {
  const path = `${OUTPUT_DIR}${name}.png`;
  await page.goto(cluster.nodes[0].http + address);
  await page.screenshot({ path });
  execFileSync("pngquant", ["--force", "--ext", ".png", "--speed", "1", "--strip", path]);
  const { size } = statSync(path);
  console.log(`${path}: ${size} bytes`);
  if (size > MAX_BYTES) process.exitCode = 1;
}
await browser.close();
await cluster.stop();
