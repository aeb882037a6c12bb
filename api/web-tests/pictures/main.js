// @ts-check
// Makes all screenshots, and compares them with the manual. Start it with `make`.

import { mkdirSync } from "node:fs";
import { parseArgs } from "node:util";

import { createContext, openBrowser, openPage } from "../harness/browser.js";
import { Camera } from "./camera.js";
import { Company } from "./company.js";
import { FORMS } from "./forms.js";
import { checkManual, PICTURES_DIR } from "./manual.js";
import { PAGES, photographPortal } from "./pages.js";

const { values: { quick }, positionals } = parseArgs({ options: { quick: { type: "boolean", default: false } }, allowPositionals: true });
const isDraft = quick && positionals.length === 0;

const company = await Company.start({ simulatesDay: !quick });
const { cluster } = company;
const directory = positionals[0] ?? (isDraft ? cluster.dir : PICTURES_DIR);
mkdirSync(directory, { recursive: true });
const browser = await openBrowser(cluster, ["--font-render-hinting=none", "--disable-lcd-text"]);

async function openCamera() {
  const options = { cookies: cluster.cookies, timezoneId: "UTC", reducedMotion: "reduce", deviceScaleFactor: isDraft ? 1 : 1.5 };
  const { page, errors } = await openPage(await createContext(browser, options));
  return new Camera(page, errors, { site: cluster.nodes[0].http, directory, isDraft });
}

const cameras = await Promise.all([openCamera(), openCamera()]);

/** @param {Record<string, import("./camera.js").Picture>} pictures */
async function photographAll(pictures) {
  const queue = Object.entries(pictures).values();
  await Promise.all(cameras.map(async (camera) => {
    for (const [name, picture] of queue) await camera.photograph(name, picture);
  }));
}

await photographAll(PAGES);
await photographPortal(cameras[0], company);
await cameras[0].page.context().addCookies(cluster.cookies);
// The policy editor would report Alice's lock, and reject its client.
await cluster.call("/admin/reset", { user: "alice", realm: "office" });
await cluster.call("/system/setApplication", { name: "plugins", type: "linotp", address: "0.0.0.0/1, 128.0.0.0/1" });
await photographAll(FORMS);
await browser.close();
await company.stop();

const problems = checkManual(new Map(cameras.flatMap(({ taken }) => [...taken])));
for (const problem of problems) console.error(problem);
process.exitCode = problems.length > 0 ? 1 : 0;
