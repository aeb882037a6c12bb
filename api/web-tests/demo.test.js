// The web application of `tessera dev`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { openBrowser } from "./harness/browser.js";
import { waitUntil } from "./harness/cluster.js";
import { reservePorts } from "./harness/ports.js";

test("the demo's page has all that its sign-in needs", async (context) => {
  const [port, dir] = [await reservePorts(2), mkdtempSync(join(tmpdir(), "tessera-demo-"))];
  const dev = spawn(process.env.TESSERA_BIN, ["dev", "--http-port", port, "--cluster-port", port + 1, "--data-dir", dir]);
  const exited = once(dev, "exit");
  context.after(async () => {
    dev.kill();
    await exited;
  });
  let log = "";
  for (const output of [dev.stdout, dev.stderr]) output.on("data", (text) => (log += text));
  await waitUntil("the demo is ready", () => log.includes("Ctrl-C") || dev.exitCode !== null);
  const [, url] = log.match(/web application at (\S+)/) ?? assert.fail(log);

  const browser = await openBrowser({ dir });
  context.after(async () => {
    await browser.close();
    rmSync(dir, { recursive: true });
  });
  const home = await browser.newPage();
  await home.goto(url);
  const code = await home.locator("#code").textContent();
  const [page] = await Promise.all([home.waitForEvent("popup"), home.getByRole("link", { name: "Sign in with Tessera" }).click()]);
  await page.locator("[name=username]").fill("carla");
  await page.locator("[name=password]").fill("demo");
  await page.locator("[name=password]").press("Enter");
  // The last digit submits the form only once the script has loaded.
  await page.getByLabel(/^Code/).waitFor();
  await page.waitForLoadState();
  await page.getByLabel(/^Code/).pressSequentially(code);
  assert.match(await page.getByText("Welcome,").textContent(), /Carla Rossi.*groups: staff$/);
  await page.getByRole("link", { name: "Sign out" }).click();
  await page.getByText(/signed out/i).first().waitFor();
});
