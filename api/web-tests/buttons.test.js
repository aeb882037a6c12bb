// Exercises the setup pages of the admin UI and verifies each change through the HTTP API.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster, waitUntil } from "./harness/cluster.js";
import { codeAt, seedOf } from "./harness/code.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(1);
const browser = await openBrowser(cluster);
const { page, errors } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** Opens a page and presses the given buttons in order. */
async function openAndPress(address, ...labels) {
  await page.goto(cluster.nodes[0].http + address);
  for (const label of labels) await admin.press(label);
}

test("the navigation links to serious findings, and a finding links to its policy", async () => {
  await cluster.call("/system/setPolicy", { name: "until_friday", scope: "authentication", action: "passthru", realm: REALM, user: "*" });
  await openAndPress("/manage/doctor", "[0-9]+ serious finding");
  await page.getByRole("listitem").filter({ hasText: "Policy until_friday" }).getByRole("link", { name: "View details" }).click();
  await page.waitForURL("**/manage/policies/until_friday");
  await cluster.call("/system/delPolicy", { name: "until_friday" });
  await openAndPress("/manage/settings", "Doctor");
  await admin.expectText("plain_http");
  assert.equal(await page.getByText("until_friday").count(), 0);
});

test("assign, edit, resync, unassign and delete a token", async () => {
  const seed = await fixtures.enroll("hmac", "KEY1", "");
  await openAndPress("/manage/tokens/KEY1", "Assign");
  await admin.fill("Username", "bob");
  await admin.press("Assign$");
  await admin.expectText("KEY1 assigned");
  await openAndPress("/manage/tokens/KEY1", "Edit");
  await admin.expectText("OTP token · KEY1");
  await admin.fill("Description", "<b>Bob’s</b> key");
  await admin.press("Save");
  await admin.expectText("KEY1 changed");
  assert.equal(await fixtures.logIn("bob", PIN + codeAt(seed, 500)), false);
  await openAndPress("/manage/tokens/KEY1", "Test a code");
  await admin.fill("Code", codeAt(seed, 500));
  await admin.press("Test$");
  await admin.expectText("the token is out of sync");
  await admin.fill("Code", codeAt(seed, 0));
  await admin.press("Test$");
  await admin.expectText("KEY1 generated a valid code");
  await openAndPress("/manage/tokens/KEY1", "Resync…");
  await admin.fill("First code", codeAt(seed, 500));
  await admin.fill("Next code", codeAt(seed, 501));
  await admin.press("Resync$");
  await admin.expectText("KEY1 resynced");
  assert.equal(await fixtures.logIn("bob", PIN + codeAt(seed, 502)), true);
  assert.equal((await fixtures.token("KEY1"))["LinOtp.TokenDesc"], "<b>Bob’s</b> key");
  await openAndPress("/manage/tokens/KEY1", "Unassign$");
  await admin.expectText("KEY1 unassigned");
  assert.equal((await fixtures.token("KEY1"))["User.username"], "");
  await openAndPress("/manage/tokens/KEY1", "Delete", "Delete$");
  await admin.expectText("KEY1 deleted");
});

test("enroll a device with an existing seed", async () => {
  const seed = seedOf("carla");
  await openAndPress("/manage/tokens/new?user=carla@office", "More", "Counter-based app", "Advanced options");
  await admin.fill("Seed", seed.toString("hex"));
  await page.getByLabel("Code length").selectOption("8");
  await admin.press("Show QR code");
  await admin.fill(/code/i, codeAt(seed, 0, 8));
  await admin.expectText("Carla can log in");
  const [token] = await fixtures.tokensOf("carla");
  assert.deepEqual([token["LinOtp.OtpLen"], token["LinOtp.Isactive"]], [8, true]);
});

test("test a resolver, add it to a realm and delete it", async () => {
  const file = join(cluster.dir, "staff");
  writeFileSync(file, "erna:x:1:1:Erna Ernst,,,,erna@example.com:/:/\n");
  await openAndPress("/manage/stores", "New resolver", "File in passwd format");
  await admin.fill(/^File$/, join(cluster.dir, "nothing"));
  await admin.press("Test");
  await admin.expectText("File not found on this node");
  await admin.fill(/^File$/, file);
  await admin.press("Test");
  await admin.expectText("Connected. 1 user found");
  await page.getByLabel("Realm", { exact: true }).selectOption({ label: "New realm" });
  await admin.fill("Name of the new realm", "works");
  await admin.fill("Resolver name", "staff");
  await admin.press("Save");
  await admin.expectText("staff");
  const realms = await cluster.call("/system/getRealms");
  assert.deepEqual(realms.works.useridresolver, ["useridresolver.PasswdIdResolver.IdResolver.staff"]);
  assert.equal(await fixtures.logIn("bob", PIN + codeAt(await fixtures.enroll("hmac", "REALM1", "bob"), 0)), true);
  await openAndPress("/manage/realms/works", "Make default");
  await admin.expectText("would be rejected");
  await admin.press("Save anyway");
  await admin.expectText("is now the default");
  await cluster.call("/admin/remove", { serial: "REALM1" });
  await admin.fill("New alias", REALM);
  await admin.press("Add alias");
  await admin.expectText("is already the name of a realm");
  await admin.fill("New alias", "Works.Example");
  await admin.press("Add alias");
  await admin.expectText("works.example");
  await admin.press("Remove works.example");
  await page.getByText("works.example").waitFor({ state: "detached" });
  assert.equal((await cluster.call("/system/getRealms")).works.aliases, undefined);
  await openAndPress("/manage/stores/staff", "Delete");
  await admin.expectText("staff is still in use");
  await openAndPress("/manage/realms/works", "Delete", "Delete$");
  await admin.expectText("works deleted");
  await openAndPress("/manage/stores/staff", "Delete", "Delete$");
  await admin.expectText("staff deleted");
  assert.deepEqual(Object.keys(await cluster.call("/system/getResolvers")).sort(), ["LinOTP_local_admins", "people"]);
});

test("replace a resolver, and block one of its users", async () => {
  for (const [name, id] of Object.entries({ before: 1, after: 2 })) {
    const fileName = join(cluster.dir, name);
    writeFileSync(fileName, `erna:x:${id}:1:Erna Ernst:/:/\n`);
    await cluster.call("/system/setResolver", { name, type: "passwdresolver", fileName });
  }
  await cluster.call("/system/setRealm", { realm: "plant", resolvers: "passwdresolver.before" });
  await openAndPress("/manage/stores/before", "Replace");
  await page.getByLabel("New resolver").selectOption("after");
  await admin.press("Preview");
  await admin.expectText("Realms: plant");
  await admin.press("Replace$");
  await admin.expectText("after has replaced before");
  assert.match((await cluster.call("/system/getRealms")).plant.useridresolver.join(), /\.after$/);

  const state = async () => (await cluster.call("/admin/why", { user: "erna", realm: "plant" })).person.state;
  await openAndPress("/manage/users/plant/erna", "Block", "Block$");
  await admin.expectText("Blocked by");
  assert.equal(await state(), "blocked");
  await admin.press("Unblock");
  await admin.expectText("Has never had a second factor");
  assert.equal(await state(), "new");
  await cluster.call("/system/delRealm", { realm: "plant" });
  for (const resolver of ["before", "after"]) await cluster.call("/system/delResolver", { resolver });
});

test("test, save and delete a message provider", async () => {
  await openAndPress("/manage/messages/sms/new", "File \\(for testing\\)");
  await admin.fill(/^Name$/, "diary");
  await admin.fill("File", "sms.txt");
  await admin.fill("Directory", cluster.dir);
  await admin.fill("Send a test message to", "+49 170 1001");
  await admin.press("Test$");
  await admin.expectText("Test message sent");
  assert.match(readFileSync(join(cluster.dir, "sms.txt"), "utf8"), /49 ?170 ?1001/);
  await admin.press("Save");
  await admin.expectText("diary");
  assert.ok("diary" in (await cluster.call("/system/getProvider", { type: "sms" })));
  await openAndPress("/manage/messages/sms/diary", "Delete", "Delete$");
  await admin.expectText("diary deleted");
});

test("undo a bulk deletion and a script's calls, then purge a token", async () => {
  const serials = ["OOPS1", "OOPS2"];
  const seed = await fixtures.enroll("hmac", "OOPS1", "bob");
  await fixtures.enroll("hmac", "OOPS2", "bob");
  await openAndPress("/manage/tokens?q=OOPS");
  for (const serial of serials) await page.getByRole("checkbox", { name: serial }).check();
  await admin.press("Delete");
  await admin.expectText("You can undo this for 7 days");
  for (const label of ["Delete$", "Undo", "Restore"]) await admin.press(label);
  await admin.expectText("2 tokens restored");

  for (const serial of serials) await cluster.call("/admin/tokenrealm", { serial, realms: "" });
  await openAndPress("/manage/tokens", "Recent changes", "Find a token");
  await admin.fill("Administrator", "admin");
  await page.getByLabel("From (UTC)").fill("2020-01-01T00:00");
  await page.getByLabel("Change", { exact: true }).selectOption("set-realms");
  for (const label of ["Find changes", "Undo all 2", "Restore"]) await admin.press(label);
  await admin.expectText("2 tokens restored");
  assert.equal(await fixtures.logIn("bob", PIN + codeAt(seed, 0)), true);

  for (const serial of serials) await cluster.call("/admin/remove", { serial });
  await openAndPress("/manage/undo?serial=OOPS1", "Purge", "Purge$");
  await admin.expectText("OOPS1 purged");
  assert.deepEqual((await cluster.call("/admin/undo/restore", { serial: "OOPS1" })).restored, []);
});

test("change a setting and undo the change", async () => {
  const setting = async () => (await cluster.call("/system/getConfig")).DefaultMaxFailCount;
  const before = await setting();
  await openAndPress("/manage/settings");
  await admin.fill("Maximum failed attempts", "7");
  await admin.press("Save");
  await admin.expectText("Undo");
  assert.equal(await setting(), "7");
  await admin.press("Undo");
  await page.waitForURL(/saved=/);
  await waitUntil("the setting is restored", async () => (await setting()) === before);
});

test("create and remove an administrator and an API key", async () => {
  await openAndPress("/manage/administrators", "New administrator");
  await admin.fill("Username", "eve");
  await admin.fill("New password", "correct horse battery");
  await admin.press("Owner");
  await admin.press("Add");
  await admin.expectText("Share this link");
  await openAndPress("/manage/administrators?ask=remove&about=eve", "Remove$");
  await admin.expectText("eve deleted");
  await openAndPress("/manage/keys", "New key");
  await admin.fill(/^Name$/, "backup");
  await page.getByLabel(/cluster/i).and(page.getByRole("checkbox")).check();
  await admin.press("Create key");
  const key = (await page.locator(".secret, .command").first().innerText()).trim();
  const fetchWithKey = (path) => fetch(cluster.nodes[1].http + path, { headers: { Authorization: `Bearer ${key}` } });
  assert.equal((await fetchWithKey("/cluster/status")).status, 200);
  await openAndPress("/manage/keys", "Revoke", "Revoke$");
  await admin.expectText("backup revoked");
  assert.equal((await fetchWithKey("/cluster/status")).status, 401);
});

test("add, edit, test and remove a RADIUS client", async () => {
  const seed = await fixtures.enroll("hmac", "VPN1", "alice");
  await openAndPress("/manage/applications", "New RADIUS client");
  await admin.fill(/^Name$/, "vpn");
  await admin.fill("Addresses", "<b>vpn</b>");
  await admin.press("Save");
  await admin.expectText("'<b>vpn</b>' is neither");
  await admin.fill("Addresses", "192.0.2.10");
  await page.getByLabel("Realm").selectOption(REALM);
  await admin.press("Save");
  assert.match(await page.locator(".secret").innerText(), /^\w{28}$/);
  await openAndPress("/manage/applications/vpn", "Secret and options");
  await admin.fill("Addresses", "192.0.2.11");
  await admin.fill("NAS-Identifier", "fw-vpn");
  await page.getByLabel("Record sessions").check();
  await admin.press("Save");
  await admin.expectText("vpn saved");
  await admin.expectText("NAS-Identifier fw-vpn");
  await admin.expectText("Sessions recorded");
  await openAndPress("/manage/applications/vpn", "Test a login");
  await admin.fill("Username", "alice");
  for (const reply of ["Accepted", "Rejected"]) {
    await admin.fill("PIN or password", PIN + codeAt(seed, 0));
    await admin.press("Log in");
    await admin.expectText(reply);
  }
  await openAndPress("/manage/applications/vpn", "Remove…", "Remove$");
  await admin.expectText("vpn deleted");
  assert.deepEqual((await cluster.call("/system/getRadiusClients")).clients, []);
});

test("add, test, pause and remove an event sink", async (context) => {
  const receiver = createServer((request, reply) => reply.writeHead(request.headers.authorization === "Bearer x" ? 204 : 401).end());
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  context.after(() => receiver.close());
  await openAndPress("/manage/sinks", "New event sink");
  await admin.fill(/^Name$/, "siem");
  await admin.fill(/^URL$/, `http://127.0.0.1:${receiver.address().port}/`);
  await admin.fill("Event types", "<b>login</b>");
  await admin.press("Save");
  await admin.expectText("'<b>login</b>' matches no event type");
  await admin.fill("Event types", "login.*");
  await admin.press("Webhook options");
  await admin.fill("Authorization header", "Bearer x");
  await admin.press("Save");
  assert.match(await page.locator(".secret").innerText(), /^whsec_/);
  await openAndPress("/manage/sinks", "Edit");
  await page.getByLabel("Deliver events").uncheck();
  await admin.press("Save");
  await admin.expectText("Paused");
  await admin.press("Test");
  await admin.expectText("delivered a test event to siem");
  await admin.press("Edit");
  await page.getByText("Webhook options").click();
  await page.getByLabel("Clear the stored header").check();
  await admin.press("Save");
  await admin.press("Test");
  await admin.expectText("status 401");
  await openAndPress("/manage/sinks", "Remove", "Remove$");
  await admin.expectText("No event sinks yet");
});

test("disable, re-enable and delete a policy", async () => {
  assert.equal(await fixtures.logIn("bob", PIN + codeAt(await fixtures.enroll("hmac", "POLICY1", "bob"), 0)), true);
  await openAndPress("/manage/policies", "Users enter their password, then the code$");
  await admin.fill(/^Name$/, "pin_office");
  await admin.press("Show impact");
  await admin.expectText("would have to type something else");
  await admin.expectText(`bob@${REALM}`);
  assert.deepEqual(await cluster.call("/system/getPolicy", { name: "pin_office" }), {});
  await admin.press("Save anyway");
  await admin.expectText("saved");
  await admin.press("Disable$");
  await admin.press("Save anyway");
  await admin.expectText("pin_office disabled");
  const active = async () => (await cluster.call("/system/getPolicy", { name: "pin_office", display_inactive: "1" })).pin_office.active;
  assert.equal(await active(), "False");
  await admin.press("Undo");
  await page.waitForLoadState();
  await admin.press("Save anyway");
  await admin.expectText("pin_office enabled");
  assert.equal(await active(), "True");
  await openAndPress("/manage/policies/pin_office", "Delete", "Delete$");
  await admin.expectText("pin_office deleted");
});

test("compare nodes, transfer leadership and download a backup", async () => {
  await openAndPress("/manage/cluster", "Compare now");
  await admin.expectText("have the same data");
  const leader = await cluster.leader();
  await openAndPress("/manage/cluster");
  await page.locator("tbody tr").filter({ hasText: "Make leader" }).first().locator("summary").click();
  await admin.press("Make leader");
  await admin.expectText("is now the leader");
  assert.notEqual((await cluster.leader()).id, leader.id);
  await openAndPress("/manage/cluster", "Back up now");
  await admin.fill(/^Passphrase$/, "a long passphrase");
  await admin.fill("Confirm passphrase", "a long passphrase");
  const [download] = await Promise.all([page.waitForEvent("download"), admin.press("Download backup")]);
  assert.ok(readFileSync(await download.path()).length > 1000);
  await openAndPress("/manage/cluster", "Add a node");
  await admin.fill("Hostname or IP address", "otp4.example.com");
  await admin.press("Show commands");
  await admin.expectText("otp4.example.com");
  assert.deepEqual(errors, []);
});

/** Presses Test on a stored resolver. The page gets the result only when the returned function is called. */
async function startSlowTest(name) {
  const fileName = join(cluster.dir, name);
  writeFileSync(fileName, "zoe:x:1:1:Zoe:/:/\n");
  await cluster.call("/system/setResolver", { name, type: "passwdresolver", fileName });
  await openAndPress(`/manage/stores/${name}`);
  await page.evaluate(() => {
    const read = Response.prototype.text;
    Response.prototype.text = async function () {
      const text = await read.call(this);
      return new Promise((resolve) => (window.deliver = () => resolve(text)));
    };
  });
  await admin.press("Test");
  await waitUntil("the response has arrived", () => page.evaluate(() => "deliver" in window));
  return () => page.evaluate(() => window.deliver());
}

test("a test result that arrives during a click does not swallow the click", async () => {
  const deliver = await startSlowTest("clicked");
  await admin.fill("Resolver name", "renamed");
  const save = await page.getByRole("button", { name: "Save" }).elementHandle();
  await save.hover();
  await page.mouse.down();
  await deliver();
  assert.ok(await save.isVisible());
  await page.mouse.up();
  await page.waitForURL(/stores\/renamed/);
});

test("a test result that arrives after Save is dropped", async () => {
  const deliver = await startSlowTest("saved");
  // Status 204 keeps the old page open for inspection.
  await page.route("**/stores/saved", (route) => route.fulfill({ status: 204 }), { times: 1 });
  await admin.press("Save");
  await deliver();
  assert.equal(await page.getByText("Connected.").count(), 0);
});

test("a test result keeps what was typed during the test", async () => {
  const deliver = await startSlowTest("typed");
  await admin.fill("Resolver name", "meanwhile");
  await deliver();
  await admin.expectText("Connected.");
  assert.equal(await page.getByLabel("Resolver name").inputValue(), "meanwhile");
});
