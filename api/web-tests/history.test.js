// Finds a configuration change in the browser and reverts it.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { ANY_SIZE } from "./harness/size.js";

const cluster = await Cluster.start(ANY_SIZE);
const history = `${cluster.nodes[0].http}/manage/history`;
const browser = await openBrowser(cluster);
const context = await createContext(browser, { cookies: cluster.cookies });
await context.addInitScript(axe);
const { page, errors } = await openPage(context);
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** Changes settings and returns the new version. */
async function change(settings) {
  await cluster.call("/system/setConfig", settings);
  return (await cluster.call("/system/config/history")).current;
}

async function defaults() {
  const settings = await cluster.call("/system/getConfig");
  return [settings.DefaultMaxFailCount, settings.DefaultOtpLen];
}

test("one change is undone, and a later one stays", async () => {
  const version = await change({ DefaultMaxFailCount: "1", "radius.secret": "hush-hush", note: "<b>bold</b>" });
  await change({ DefaultOtpLen: "8" });
  await page.goto(history);
  assert.deepEqual(await inspect(page, "history-list", DEVICES[0]), []);
  await admin.press(`Version ${version}$`);
  await admin.expectText("+ <b>bold</b>");
  assert.ok(!(await page.content()).includes("hush"));
  await admin.press("Undo this change");
  await admin.expectText("Apply changes");
  assert.deepEqual(await inspect(page, "history-rollback", DEVICES[0]), []);
  assert.deepEqual(await defaults(), ["1", "8"]);
  await admin.press("Apply changes");
  await admin.expectText("Configuration rolled back");
  assert.deepEqual([await defaults(), errors], [["10", "8"], []]);
});

test("a rollback is rejected if the configuration changes after its preview", async () => {
  const version = await change({ DefaultMaxFailCount: "4", DefaultOtpLen: "6" });
  await change({ DefaultMaxFailCount: "5" });
  const preview = async () => {
    await page.goto(`${history}/diff?to=${version}`);
    await admin.press("Roll back to this version");
    await admin.expectText("Apply changes");
  };
  await preview();
  await change({ DefaultOtpLen: "7" });
  await admin.press("Apply changes");
  await admin.expectText("has changed since the preview");
  assert.deepEqual(await defaults(), ["5", "7"]);
  await preview();
  await admin.press("Apply changes");
  await admin.expectText("Configuration rolled back");
  assert.deepEqual(await defaults(), ["4", "6"]);
});
