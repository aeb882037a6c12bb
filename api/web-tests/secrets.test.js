// Checks that a seed appears only on the enrollment page, and nowhere after the first code is accepted.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32 } from "./harness/code.js";
import { Fixtures, PASSWORD, REALM } from "./harness/fixtures.js";
import { User } from "./harness/user.js";

const PIN = "80624971";

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** Returns the files under `dir` that contain any of the strings. */
function filesWith(dir, texts) {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((file) => join(file.parentPath, file.name));
  return paths.filter((path) => {
    const content = readFileSync(path);
    return texts.some((text) => content.includes(text));
  });
}

async function assertNoTrace(page, secrets) {
  await page.waitForLoadState();
  // Allow time for a delayed write of a secret.
  await pause(1000);
  const texts = await page.evaluate(() => [
    document.documentElement.outerHTML, location.href, JSON.stringify(history.state), JSON.stringify(localStorage), JSON.stringify(sessionStorage),
  ]);
  // The browser must not cache the page with the seed or silently resubmit the form.
  texts.push(await page.goBack().then(() => page.content(), () => ""));
  for (const text of texts) for (const secret of secrets) assert.ok(!text.includes(secret), secret);
  const nodes = cluster.nodes.map(({ config }) => join(config, ".."));
  assert.deepEqual(nodes.flatMap((dir) => filesWith(dir, secrets)), []);
}

test("seed and PIN leave no trace", async () => {
  const { page, errors } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
  const admin = new Administrator(page);
  await page.goto(`${cluster.nodes[0].http}/manage/tokens/new?user=alice@${REALM}`);
  await admin.press("PIN and description");
  await admin.fill("PIN", PIN);
  await admin.press("Show QR code");
  const key = await admin.scanQrCode();
  const seed = fromBase32(key);
  const secrets = [key, seed.toString("hex"), PIN];
  await admin.fill(/Enter the code/, codeNow(seed));
  await admin.expectText("can log in");
  await assertNoTrace(page, secrets);
  assert.deepEqual(errors, []);
});

test("seed, PIN, password and session leave no trace in the portal", async () => {
  await fixtures.setPolicy("portal", "selfservice", "enrollTOTP, setOTPPIN");
  const { page, errors } = await openPage(await createContext(browser));
  const user = new User(page, cluster.nodes[1].http);
  await user.signIn("bob");
  const key = await user.scanQrCode();
  await user.fill("Choose a PIN", PIN);
  await user.enterCode(codeNow(fromBase32(key)));
  await user.expectText("Setup complete");
  const [session, ...others] = (await page.context().cookies()).filter(({ name }) => name !== "tessera_zone");
  assert.ok(session.httpOnly);
  assert.deepEqual(others, []);
  await assertNoTrace(page, [key, fromBase32(key).toString("hex"), PIN, PASSWORD, session.value]);
  assert.deepEqual(errors, []);
});
