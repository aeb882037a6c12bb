// Follows a help desk through a lost phone, a mistaken bulk change and a user's applications. The tests build on each other.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeAt } from "./harness/code.js";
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
  const deselectKey = async () => {
    assert.equal(await page.getByLabel("KEY1").isChecked(), true, "its serial does not say that it is no phone");
    await page.getByLabel("KEY1").uncheck();
  };
  await cluster.call("/admin/init", { type: "sms", serial: "SMS1", phone: "030-1", user: "alice", realm: REALM });
  await page.goto(`${site}/manage/users/${REALM}/alice`);
  await admin.press("Lost phone");
  await deselectKey();
  await page.getByLabel("Number of logins").selectOption("1");
  await admin.press("Confirm the loss");
  const pass = PIN + await page.locator(".secret").textContent();
  await page.reload();
  assert.equal(PIN + await page.locator(".secret").textContent(), pass);
  assert.deepEqual(await enabledSerials(), ["KEY1", "lostTOTP1"]);
  assert.deepEqual([await fixtures.logIn("alice", pass), await fixtures.logIn("alice", pass)], [true, false]);

  for (const label of ["Done", "Lost phone"]) await admin.press(label);
  await deselectKey();
  await admin.press("Confirm the loss");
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

const openUser = (login) => page.goto(`${site}/manage/users/${REALM}/${login}`);
const isEnabled = async (serial) => (await fixtures.token(serial))["LinOtp.Isactive"];

test("a link for a lost phone is created once, and the user's page mentions it", async () => {
  await fixtures.enroll("totp", "iphone-greta", "greta");
  await openUser("greta");
  for (const label of ["Lost phone", "Confirm the loss"]) await admin.press(label);
  await admin.expectText("Share this link");
  const tokens = await fixtures.tokensOf("greta");
  await page.reload();
  await admin.expectText("A link has already been created");
  assert.deepEqual(await fixtures.tokensOf("greta"), tokens);
  await openUser("greta");
  await admin.expectText("Its link expires on");
});

test("the banner enables one token, and leaves the choice among several", async () => {
  for (const serial of ["C1", "C2"]) await fixtures.enroll("hmac", serial, "carla");
  await cluster.call("/admin/disable", { serial: "C*" });
  await openUser("carla");
  assert.equal(await page.getByRole("button", { name: "Enable" }).count(), 2);
  await cluster.call("/admin/remove", { serial: "C2" });
  const { serial } = await cluster.call("/admin/invite", { user: "carla", realm: REALM, pin: PIN });
  await page.reload();
  await admin.press("Enable");
  await admin.expectText("C1 enabled");
  await cluster.call("/admin/enable", { user: "carla", realm: REALM });
  assert.deepEqual([await isEnabled("C1"), await isEnabled(serial)], [true, false]);
});

test("a PIN is removed only on purpose", async () => {
  const seed = await fixtures.enroll("hmac", "D1", "david");
  await openUser("david");
  for (const label of ["Set PIN", "Save"]) await admin.press(label);
  await admin.expectText("Enter the new PIN");
  assert.equal(await fixtures.logIn("david", codeAt(seed, 0)), false);
  for (const label of ["Remove the PIN", "Remove$"]) await admin.press(label);
  await admin.expectText("D1 no longer has a PIN");
  assert.equal(await fixtures.logIn("david", codeAt(seed, 1)), true);
});

test("a colleague's token is taken only by a form that names them", async () => {
  await openUser("elif");
  for (const label of ["New token", "Hardware token"]) await admin.press(label);
  await admin.fill("Serial", "D1");
  await admin.press("Assign");
  await admin.expectText("token D1 belongs to david");
  assert.equal((await fixtures.token("D1"))["User.username"], "david");
  await page.goto(`${site}/manage/tokens/D1`);
  await admin.press("Reassign");
  await admin.expectText("David Dunn will no longer be able to log in");
  await admin.fill("Username", "eliff");
  await admin.press("Assign$");
  await page.getByRole("alert").waitFor();
  assert.equal(await page.getByLabel("Username").inputValue(), "eliff");
  await admin.fill("Username", "elif");
  await admin.press("Assign$");
  await admin.expectText("D1 assigned");
});

test("a code is tested for the token that the help desk chooses", async () => {
  const seed = await fixtures.enroll("hmac", "E2", "elif");
  await openUser("elif");
  await admin.press("Test a code… \\(E2\\)");
  await admin.fill("Code", codeAt(seed, 0));
  await admin.press("Test$");
  await admin.expectText("E2 generated a valid code");
});

test("limits that no login can meet are rejected", async () => {
  const edit = async (fields, problem) => {
    await page.goto(`${site}/manage/tokens/E2?ask=edit`);
    await admin.press("Limits and windows");
    for (const [label, value] of Object.entries(fields)) await page.getByLabel(label).fill(value);
    await admin.press("Save");
    await admin.expectText(problem);
  };
  await edit({ "Maximum failed attempts": "0" }, "would lock the token at once");
  await edit({ "Valid from": "2040-01-02T00:00", "Valid until": "2040-01-01T00:00" }, "must start before it ends");
});

test("a token that comes back disabled counts as restored", async () => {
  await fixtures.enroll("hmac", "F1", "farid");
  await cluster.call("/admin/remove", { serial: "F1", undo_id: "mistake" });
  for (const action of ["block", "unblock"]) await cluster.call(`/admin/${action}`, { user: "farid", realm: REALM });
  const preview = await cluster.call("/admin/undo/restore", { operation: "mistake", dry_run: true });
  assert.deepEqual([preview.restored.length, preview.skipped, preview.warnings[0].code], [1, [], "owner_blocked"]);
  await page.goto(`${site}/manage/undo/review?operation=mistake`);
  await admin.press("Restore");
  await admin.expectText("1 token restored");
  await admin.expectText("Comes back disabled");
  assert.equal(await page.getByText("skipped").count(), 0);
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

test("a bulk change that is refused for some tokens says how many it changed", async () => {
  for (const token of (await cluster.call("/admin/show")).data) await cluster.call("/admin/remove", { serial: token["LinOtp.TokenSerialnumber"] });
  for (const serial of ["G1", "G2", "G3"]) await fixtures.enroll("hmac", serial, "alice");
  await cluster.call("/admin/disable", { serial: "G*" });
  await fixtures.setPolicy("limit", "enrollment", "tokencount=1");
  await startBulkAction("Enable");
  await admin.expectText("Enable 3 tokens?");
  await admin.press("Enable");
  await admin.expectText("Only 1 of 3 tokens were changed");
  assert.equal((await enabledSerials()).length, 1);
});
