// Generates the README screenshots from test data. Set TESSERA_BIN to a debug build of the server.
// Requires `pngquant` to compress the files. Simulating a day of logins takes about five minutes.

import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster, waitUntil } from "./harness/cluster.js";
import { codeAt, seedOf } from "./harness/code.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";

const OUTPUT_DIR = fileURLToPath(new URL("../../docs/pictures/", import.meta.url));
/** The logins in each hour of a sample day. */
const LOGINS_PER_HOUR = [21, 14, 9, 6, 4, 3, 2, 1, 1, 2, 4, 9, 24, 52, 68, 49, 36, 29, 44, 57, 41, 33, 28, 17];
const HOUR_MS = 3_600_000;
/** Keeps screenshots small, because they stay in the Git history. */
const MAX_BYTES = 100_000;

// Debug builds read a clock offset from this file.
const faultsDir = mkdtempSync(join(tmpdir(), "tessera-clock-"));
process.env.TESSERA_TEST_FAULTS = join(faultsDir, "faults");

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
await fixtures.enrollSamples();
const browser = await openBrowser(cluster);

async function capture(name, address, viewport = { width: 1280, height: 800 }) {
  const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies, viewport }));
  const path = `${OUTPUT_DIR}${name}.png`;
  await page.goto(cluster.nodes[0].http + address);
  await page.evaluate(() => document.activeElement.blur());
  await page.screenshot({ path });
  execFileSync("pngquant", ["--force", "--ext", ".png", "--speed", "1", "--strip", path]);
  const { size } = statSync(path);
  console.log(`${path}: ${size} bytes`);
  if (size > MAX_BYTES) process.exitCode = 1;
}

/** Fills the chart by advancing the nodes' clocks through a day, starting tomorrow at 18:00 UTC. */
async function simulateDay() {
  // `tessera dev` does not pass the variable on to its nodes, so start them directly.
  for (const node of cluster.nodes) {
    await cluster.kill(node);
    await cluster.restart(node);
  }
  await cluster.leader();
  const start = new Date().setUTCHours(24 + 18, 10);
  const failures = [["david", PIN], ["alice", PIN], ["david", PIN], ["zoe", PIN], ["david", "0000"], ["david", PIN], ["zoe", PIN], ["guest", PIN]];
  let counter = 0;
  for (const [hour, logins] of LOGINS_PER_HOUR.entries()) {
    writeFileSync(join(faultsDir, "next"), `clock-step-ms ${start + hour * HOUR_MS - Date.now()}\n`);
    renameSync(join(faultsDir, "next"), process.env.TESSERA_TEST_FAULTS);
    // The cluster follows the clocks after a delay, and the jump ends the administrator's session.
    await waitUntil("the cluster time has advanced", () => cluster.call("/admin/loginstats").then(() => false, () => true));
    await cluster.signIn();
    for (let login = 0; login < logins; login++) {
      await fixtures.logIn("david", PIN + codeAt(seedOf("FT1000004711"), ++counter));
      if (counter % 15 > 0) continue;
      const [user, pin] = failures[counter % failures.length];
      await fixtures.logIn(user, `${pin}000000`);
    }
  }
  await fixtures.lock("alice");
}

mkdirSync(OUTPUT_DIR, { recursive: true });
await capture("tokens", "/manage/tokens/TOTP0001A3F2");
await capture("person", `/manage/users/${REALM}/alice`);
await simulateDay();
await cluster.call("/system/setConfig", { "dashboard.hide_checklist": "True" });
await capture("dashboard", "/manage/?wait=true", { width: 1440, height: 840 });
await browser.close();
await cluster.stop();
rmSync(faultsDir, { recursive: true });
