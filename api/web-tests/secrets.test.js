// A seed is on the page of the new token only, and nowhere once the first code was right.

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32 } from "./harness/code.js";
import { Office, PASSWORD, REALM } from "./harness/office.js";
import { User } from "./harness/user.js";

const PIN = "80624971";

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open();
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** The files below a folder that have one of the texts. */
function filesWith(folder, texts) {
  const files = readdirSync(folder, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const paths = files.map((file) => join(file.parentPath, file.name));
  return paths.filter((path) => {
    const content = readFileSync(path);
    return texts.some((text) => content.includes(text));
  });
}

async function assertNoTrace(page, secrets) {
  await page.waitForLoadState();
  // Gives a late write of a secret the time to show up.
  await pause(1000);
  const texts = await page.evaluate(() => [
    document.documentElement.outerHTML, location.href, JSON.stringify(history.state), JSON.stringify(localStorage), JSON.stringify(sessionStorage),
  ]);
  // The browser does not keep the page with the seed, and asks before it would send the form again.
  texts.push(await page.goBack().then(() => page.content(), () => ""));
  for (const text of texts) for (const secret of secrets) assert.ok(!text.includes(secret), secret);
  const nodes = cluster.nodes.map(({ config }) => join(config, ".."));
  assert.deepEqual(nodes.flatMap((folder) => filesWith(folder, secrets)), []);
}

test("seed and PIN leave no trace", async () => {
  const { page, complaints } = await openPage(await visitor(browser, { cookies: cluster.cookies }));
  const admin = new Administrator(page);
  await page.goto(`${cluster.nodes[0].http}/manage/tokens/new?user=alice@${REALM}`);
  await admin.presses("PIN and description");
  await admin.types("PIN", PIN);
  await admin.presses("Show the code");
  const key = await admin.scans();
  const seed = fromBase32(key);
  const secrets = [key, seed.toString("hex"), PIN];
  await admin.types(/Enter the code/, codeNow(seed));
  await admin.reads("can log in");
  await assertNoTrace(page, secrets);
  assert.deepEqual(complaints, []);
});

test("nor do they in the portal, and neither do password and session", async () => {
  await office.rule("portal", "selfservice", "enrollTOTP, setOTPPIN");
  const { page, complaints } = await openPage(await visitor(browser));
  const user = new User(page, cluster.nodes[1].http);
  await user.signsIn("bob");
  const key = await user.scans();
  await user.types("Choose a PIN", PIN);
  await user.enters(codeNow(fromBase32(key)));
  await user.reads("It is set up");
  const [session] = await page.context().cookies();
  assert.ok(session.httpOnly);
  await assertNoTrace(page, [key, fromBase32(key).toString("hex"), PIN, PASSWORD, session.value]);
  assert.deepEqual(complaints, []);
});
