// Follows a help desk through a lost phone, a mistaken bulk change and a user's applications. The tests build on each other.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { ANY_SIZE } from "./harness/size.js";

const cluster = await Cluster.start(ANY_SIZE);
const site = cluster.nodes[0].http;
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(1);
const browser = await openBrowser(cluster);
const { page, errors } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** Returns the serials of alice's enabled tokens. */
async function enabledSerials() {
  const tokens = await fixtures.tokensOf("alice");
  return tokens.filter((token) => token["LinOtp.Isactive"]).map((token) => token["LinOtp.TokenSerialnumber"]).sort();
}

/** @param {string} action The button to press after selecting every token. */
async function startBulkAction(action) {
  await page.goto(`${site}/manage/tokens`);
  await page.getByLabel("Select all on this page").check();
  await admin.press(action);
}

test("a lost phone takes all of its methods with it, and the temporary password is limited", async () => {
  for (const serial of ["TOTP1", "KEY1"]) await fixtures.enroll("totp", serial, "alice");
  await cluster.call("/admin/init", { type: "sms", serial: "SMS1", phone: "030-1", user: "alice", realm: REALM });
  await page.goto(`${site}/manage/users/${REALM}/alice`);
  await admin.press("Lost phone");
  await page.getByLabel("Number of logins").selectOption("1");
  await admin.press("Confirm the loss");
  const pass = PIN + await page.locator(".secret").textContent();
  assert.deepEqual(await enabledSerials(), ["KEY1", "lostTOTP1"]);
  assert.deepEqual([await fixtures.logIn("alice", pass), await fixtures.logIn("alice", pass)], [true, false]);

  for (const label of ["Done", "Lost phone", "Confirm the loss"]) await admin.press(label);
  await admin.expectText("Select at least one method");
  await admin.press("Password lostTOTP1");
  await page.getByRole("combobox", { name: "Replacement" }).selectOption("none");
  await admin.press("Confirm the loss");
  await admin.expectText("lostTOTP1 reported lost");
  assert.equal(await page.getByRole("button", { name: "Enable" }).count(), 0);
});

test("a lost token is enabled only by saying that it was found", async () => {
  await startBulkAction("Enable…");
  await admin.expectText("stay disabled: 3");
  await admin.press("Enable$");
  await admin.expectText("1 token enabled");
  await page.goto(`${site}/manage/tokens/TOTP1`);
  for (const label of ["It was found", "Enable$"]) await admin.press(label);
  await admin.expectText("TOTP1 enabled");
  assert.deepEqual(await enabledSerials(), ["KEY1", "TOTP1"]);
});

test("a bulk change and its undo both mention the revoked invitations", async () => {
  await cluster.call("/system/setConfig", { "selfservice.url": site });
  await cluster.call("/admin/invite", { user: "bob", realm: REALM });
  await startBulkAction("Disable…");
  await admin.expectText("Users left without an enabled token: 1 (alice)");
  await admin.expectText("Open invitations that will be revoked: 1");
  for (const label of ["Disable$", "Undo", "Restore"]) await admin.press(label);
  await admin.expectText("2 tokens restored");
  await admin.expectText("Invitations not restored: 1");
});

test("a user's page says which applications reject them", async () => {
  await cluster.call("/system/setApplication", { name: "wiki", type: "api", realm: REALM });
  await cluster.call("/system/setApplication", { name: "ssh", type: "pam", realm: REALM, methods: "hmac" });
  await page.goto(`${site}/manage/users/${REALM}/alice`);
  await admin.expectText("can log in to 2 of 3 applications");
  assert.match(await page.getByRole("listitem").filter({ hasText: "wiki" }).innerText(), /with password and second factor/);
  assert.match(await page.getByRole("listitem").filter({ hasText: "ssh" }).innerText(), /Rejected/);
  assert.deepEqual(errors, []);
});
