// Sets a logo, an accent colour and an invitation text in the browser, and checks what users get.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster, waitUntil } from "./harness/cluster.js";
import { Fixtures, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { startMailbox } from "./harness/mailbox.js";

const LOGO = '<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 90 30"><circle cx="15" cy="15" r="12" fill="#fc0"/><path d="M34 10h52v10H34z"/></svg>';

const cluster = await Cluster.start();
const site = cluster.nodes[0].http;
await new Fixtures(cluster).createRealm();
await cluster.call("/system/setConfig", { "selfservice.url": site });
const mailbox = await startMailbox(cluster);
const browser = await openBrowser(cluster);
const context = await createContext(browser, { cookies: cluster.cookies });
await context.addInitScript(axe);
const { page, errors } = await openPage(context);
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
  mailbox.stop();
});

const chooseLogo = (content) => page.getByLabel("Logo", { exact: true }).setInputFiles({ name: "logo.svg", mimeType: "image/svg+xml", buffer: Buffer.from(content) });
const invite = (user) => cluster.call("/admin/invite", { user, realm: REALM, send: "true" });

test("a logo and a pale accent reach the portal of another node, and text stays readable", async () => {
  await page.goto(`${site}/manage/branding`);
  await admin.fill("Organization name", "Acme & Sons");
  await admin.fill("Accent colour", "#ffcc00");
  await admin.fill("Banner", "Test system");
  await chooseLogo("%PDF-1.7");
  await admin.press("Save");
  await admin.expectText("file format is not supported");
  await chooseLogo(LOGO);
  await admin.press("Save");
  await admin.expectText("Branding saved");
  await page.waitForLoadState();
  assert.deepEqual(await inspect(page, "branded", DEVICES[0]), []);

  const other = cluster.nodes[2].http;
  await waitUntil("the other node has the logo", async () => (await (await fetch(`${other}/static/logo`)).text()) === LOGO);
  await page.goto(`${other}/selfservice/login`);
  await admin.expectText("Acme & Sons");
  assert.ok(await page.locator(".brand img").evaluate((image) => image.naturalWidth > 0));
  assert.match(await page.locator(".button.main").evaluate((button) => getComputedStyle(button).backgroundColor), /^rgb\(\d+, \d+, 0\)$/);
  assert.deepEqual(await inspect(page, "portal-branded", { ...DEVICES[0], widths: [320, 1440] }), []);

  await page.goto(`${site}/manage/branding`);
  await admin.press("Remove the logo");
  await admin.press("Save");
  await admin.expectText("Branding saved");
  assert.equal(await page.locator(".brand img").count(), 0);
  assert.deepEqual(errors, []);
});

test("an invitation names the company and the person, and its text can be changed", async () => {
  await cluster.call("/system/setConfig", { site_name: "Acme" });
  await invite("alice");
  await mailbox.waitForMatch("alice", /Hello Alice \S+,\s+Acme protects your account \(alice\)/);

  await page.goto(`${site}/manage/branding/mail/invitation`);
  await admin.fill("Body", "Dear ${givenname}");
  await admin.expectText("Include ${link}");
  await admin.fill("Body", "Dear ${givenname}:\n${link}");
  await admin.expectText("Dear Alice:");
  await admin.press("Save");
  await admin.expectText("Invitation saved");
  await invite("bob");
  await mailbox.waitForMatch("bob", /Dear Bob:\s+http\S+link\?key=/);

  await admin.press("Load default text");
  await admin.expectText("Hello Alice Example");
  await admin.press("Save");
  await admin.expectText("Invitation saved");
  assert.equal("branding.invitation.body" in (await cluster.call("/system/getConfig")), false);
  assert.deepEqual(errors, []);
});
