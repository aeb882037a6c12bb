// Checks that the admin pages describe failures, times and audit events without misleading the reader.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeAt } from "./harness/code.js";
import { Fixtures, PASSWORD, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { ANY_SIZE } from "./harness/size.js";

const ZONE = "America/New_York";

const cluster = await Cluster.start(ANY_SIZE);
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
const browser = await openBrowser(cluster);
const context = await createContext(browser, { timezoneId: ZONE });
await context.addInitScript(axe);
const { page } = await openPage(context);
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

const open = (path, tab = page) => tab.goto(cluster.nodes[0].http + path);

async function addAndSignIn(username, access) {
  await cluster.call("/admins/add", { username, password: `${PASSWORD}-${username}`, password_only: true, ...access });
  await open("/manage/login");
  await signIn(username);
  await admin.expectText(`Time zone: ${ZONE}`);
}

async function signIn(username) {
  await admin.fill("Username", username);
  await admin.fill("Password", `${PASSWORD}-${username}`);
  await admin.press("Sign in");
}

await addAndSignIn("olga", { role: "owner" });

test("a sign-in is one audit event, shown in the browser's time zone", async () => {
  assert.equal((await cluster.request("/audit/search?action=admin/login&user=olga")).total, 1);
  await open("/manage/audit?q=olga");
  const time = page.locator("summary time").first();
  const instant = new Date(await time.getAttribute("datetime"));
  assert.equal(await time.textContent(), instant.toLocaleTimeString("en-GB", { timeZone: ZONE }));
});

test("the time zone for policies can be an IANA name", async () => {
  await open("/manage/settings");
  await admin.fill("Time zone", "Europe/Berlin");
  await admin.press("Save");
  await admin.expectText("Undo");
  assert.equal((await cluster.call("/system/getConfig")).policy_time_zone, "Europe/Berlin");
});

test("a wrong code is not blamed on the password", async () => {
  await fixtures.setPolicy("password", "authentication", "otppin=1", "bob");
  const seed = await fixtures.enroll("hmac", "AHEAD", "bob");
  assert.equal(await fixtures.logIn("bob", PASSWORD + codeAt(seed, 500)), false);
  await open(`/manage/users/${REALM}/bob`);
  const text = await page.getByRole("main").innerText();
  assert.match(text, /last code or password was wrong.*Test a code….*Resync…/s);
  assert.doesNotMatch(text, /Set PIN/);
});

test("a temporary password's end date names the month and the zone", async () => {
  await fixtures.enroll("hmac", "LOST", "carla");
  await open("/manage/tokens/LOST?ask=lost");
  await page.locator("select[name=type]").selectOption("password");
  await admin.press("Confirm the loss");
  await admin.expectText(/until \d+ [A-Z][a-z]{2} \d{4} \d\d:\d\d \(America\/New_York\)/);
});

test("a pending token is not shown as disabled", async () => {
  await cluster.call("/system/setConfig", { "selfservice.url": cluster.nodes[0].http });
  await cluster.call("/admin/invite", { user: "david", realm: REALM });
  await open(`/manage/users/${REALM}/david`);
  await admin.expectText("Setup incomplete");
  assert.equal(await page.getByRole("button", { name: "Enable" }).count(), 0);
});

test("the audit log names each policy and does not describe failures as done", async () => {
  for (const name of ["first", "second"]) await fixtures.setPolicy(name, "selfservice", "history");
  await cluster.request("/system/setRadiusClient", { name: "Office VPN", address: "192.0.2.1" });
  await open("/manage/audit");
  assert.match(await page.getByRole("main").innerText(), /RADIUS client not saved.*name: second.*name: first/s);
  assert.deepEqual(await inspect(page, "audit-changes", DEVICES[0]), []);
});

test("a form survives signing out in another tab", async () => {
  await open("/manage/applications?ask=client");
  await admin.fill("Name", "vpn");
  await admin.fill("Addresses", "192.0.2.1");
  const tab = await context.newPage();
  await open("/manage/tokens", tab);
  await new Administrator(tab).press("sign out");
  await tab.waitForURL("**/manage/login");
  await tab.close();
  await admin.press("Save");
  await signIn("olga");
  await page.locator(".secret").waitFor();
  assert.match(JSON.stringify(await cluster.call("/system/getRadiusClients")), /"vpn"/);
});

test("a denied page keeps the navigation", async () => {
  await addAndSignIn("helen", { role: "helpdesk", realms: REALM });
  assert.equal((await open("/manage/branding")).status(), 403);
  assert.deepEqual(await inspect(page, "denied", DEVICES[0]), []);
  await admin.press("Users");
  await page.waitForURL("**/manage/users");
});
