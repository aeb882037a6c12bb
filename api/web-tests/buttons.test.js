// What is set up once: every button does what it says, as the calls of the HTTP interface then tell.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { Cluster, until } from "./harness/cluster.js";
import { codeAt, seedOf } from "./harness/code.js";
import { Office, PIN, REALM } from "./harness/office.js";

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open(1);
const browser = await openBrowser(cluster);
const { page, complaints } = await openPage(await visitor(browser, { cookies: cluster.cookies }));
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

/** Opens a page and presses buttons; all of them together say what the way is. */
async function does(address, ...words) {
  await page.goto(cluster.nodes[0].http + address);
  for (const word of words) await admin.presses(word);
}

test("the navigation leads to serious findings, and a finding to its policy", async () => {
  await cluster.call("/system/setPolicy", { name: "until_friday", scope: "authentication", action: "passthru", realm: REALM, user: "*" });
  await does("/manage/doctor", "[0-9]+ serious findings");
  await page.getByRole("listitem").filter({ hasText: "Policy until_friday" }).getByRole("link", { name: "Open" }).click();
  await page.waitForURL("**/manage/policies/until_friday");
  await cluster.call("/system/delPolicy", { name: "until_friday" });
  await does("/manage/settings", "Doctor");
  await admin.reads("admin_without_token");
  assert.equal(await page.getByText("until_friday").count(), 0);
});

test("a token is given away, renamed, put right and taken back", async () => {
  const seed = await office.equip("hmac", "KEY1", "");
  await does("/manage/tokens/KEY1", "Assign");
  await admin.types("Login", "bob");
  await admin.presses("Assign$");
  await admin.reads("KEY1 assigned");
  await does("/manage/tokens/KEY1", "Edit");
  await admin.types("Description", "<b>Bob’s</b> key");
  await admin.presses("Save");
  await admin.reads("KEY1 changed");
  assert.equal(await office.logIn("bob", PIN + codeAt(seed, 500)), false);
  await does("/manage/tokens/KEY1", "Try a code");
  await admin.types("Code", codeAt(seed, 500));
  await admin.presses("Try$");
  await admin.reads("the device is out of step");
  await admin.types("Code", codeAt(seed, 0));
  await admin.presses("Try$");
  await admin.reads("KEY1 shows the right code");
  await does("/manage/tokens/KEY1", "Codes refused");
  await admin.types("First code", codeAt(seed, 500));
  await admin.types("Next code", codeAt(seed, 501));
  await admin.presses("Put right");
  await admin.reads("KEY1 put right");
  assert.equal(await office.logIn("bob", PIN + codeAt(seed, 502)), true);
  assert.equal((await office.token("KEY1"))["LinOtp.TokenDesc"], "<b>Bob’s</b> key");
  await does("/manage/tokens/KEY1", "Take from owner");
  await admin.reads("KEY1 taken from the owner");
  assert.equal((await office.token("KEY1"))["User.username"], "");
  await does("/manage/tokens/KEY1", "Delete", "Delete$");
  await admin.reads("KEY1 deleted");
});

test("a device that has its key already is set up with it", async () => {
  const seed = seedOf("carla");
  await does("/manage/tokens/new?user=carla@office", "More", "App that counts", "For certain devices");
  await admin.types("Its key", seed.toString("hex"));
  await page.getByLabel("Digits of a code").selectOption("8");
  await admin.presses("Show the code");
  await admin.types(/code/i, codeAt(seed, 0, 8));
  await admin.reads("Carla can log in");
  const [token] = await office.tokensOf("carla");
  assert.deepEqual([token["LinOtp.OtpLen"], token["LinOtp.Isactive"]], [8, true]);
});

test("a user store is tried, saved and put into a realm, and goes again", async () => {
  const file = join(cluster.folder, "staff");
  writeFileSync(file, "erna:x:1:1:Erna Ernst,,,,erna@example.com:/:/\n");
  await does("/manage/stores", "New store", "File in passwd format");
  await admin.types("Which file?", join(cluster.folder, "nothing"));
  await admin.presses("Test");
  await admin.reads("There is no such file on this node");
  await admin.types("Which file?", file);
  await admin.presses("Test");
  await admin.reads("It answers: 1 person");
  await page.getByLabel("Which realm are they in?").selectOption({ label: "A new realm" });
  await admin.types("Name of the new realm", "works");
  await admin.types("What shall the store be called?", "staff");
  await admin.presses("Save");
  await admin.reads("staff");
  const realms = await cluster.call("/system/getRealms");
  assert.deepEqual(realms.works.useridresolver, ["useridresolver.PasswdIdResolver.IdResolver.staff"]);
  await does("/manage/realms/works", "Make default");
  await admin.reads("is the default now");
  await does("/manage/stores/staff", "Delete");
  await admin.reads("staff is still in use");
  await does("/manage/realms/works", "Delete", "Delete$");
  await admin.reads("works deleted");
  await does("/manage/stores/staff", "Delete", "Delete$");
  await admin.reads("staff deleted");
  assert.deepEqual(Object.keys(await cluster.call("/system/getResolvers")).sort(), ["LinOTP_local_admins", "people"]);
});

test("a message provider is tested, saved, made the default and deleted", async () => {
  await does("/manage/messages/sms/new", "File, for tests");
  await admin.types("Name", "diary");
  await admin.types("File", "sms.txt");
  await admin.types("Folder", cluster.folder);
  await admin.types("Send a test message to", "+49 170 1001");
  await admin.presses("Test$");
  await admin.reads("It took the message");
  assert.match(readFileSync(join(cluster.folder, "sms.txt"), "utf8"), /49 ?170 ?1001/);
  await admin.presses("Save");
  await admin.reads("diary");
  assert.ok("diary" in (await cluster.call("/system/getProvider", { type: "sms" })));
  await does("/manage/messages/sms/diary", "Delete", "Delete$");
  await admin.reads("diary deleted");
});

test("a setting is changed and goes back", async () => {
  const setting = async () => (await cluster.call("/system/getConfig")).DefaultMaxFailCount;
  const before = await setting();
  await does("/manage/settings");
  await admin.types(/Wrong codes/, "7");
  await admin.presses("Save");
  await admin.reads("Undo");
  assert.equal(await setting(), "7");
  await admin.presses("Undo");
  await page.waitForURL(/saved=/);
  await until("the setting has its former value", async () => (await setting()) === before);
});

test("an administrator and a key come and go", async () => {
  await does("/manage/administrators", "New administrator");
  await admin.types("Login", "eve");
  await admin.types("New password", "correct horse battery");
  await admin.presses("Add");
  await admin.reads("eve created");
  await does("/manage/administrators?ask=remove&about=eve", "Remove$");
  await admin.reads("eve deleted");
  await does("/manage/keys", "New key");
  await admin.types("Name", "backup");
  await page.getByLabel(/backup/i).and(page.getByRole("checkbox")).first().check();
  await admin.presses("Show the key");
  const key = (await page.locator(".secret, .command").first().innerText()).trim();
  const asks = (path) => fetch(cluster.nodes[1].http + path, { headers: { Authorization: `Bearer ${key}` } });
  assert.equal((await asks("/cluster/status")).status, 200);
  await does("/manage/keys", "Revoke", "Revoke$");
  await admin.reads("backup revoked");
  assert.equal((await asks("/cluster/status")).status, 401);
});

test("a gateway is added, changed, tried and removed", async () => {
  const seed = await office.equip("hmac", "VPN1", "alice");
  await does("/manage/radius", "New gateway");
  await admin.types(/^Name$/, "vpn");
  await admin.types("Addresses", "<b>vpn</b>");
  await admin.presses("Save");
  await admin.reads("'<b>vpn</b>' is neither");
  await admin.types("Addresses", "192.0.2.10");
  await page.getByLabel("Realm").selectOption(REALM);
  await admin.presses("Save");
  assert.match(await page.locator(".secret").innerText(), /^\w{28}$/);
  await does("/manage/radius", "Change");
  await admin.types("Addresses", "192.0.2.11");
  await admin.presses("Save");
  await admin.reads("vpn changed");
  await does("/manage/radius", "Try");
  await admin.types("Login", "alice");
  for (const reply of ["Access-Accept", "Access-Reject"]) {
    await admin.types("PIN and code", PIN + codeAt(seed, 0));
    await admin.presses("Log in");
    await admin.reads(reply);
  }
  await does("/manage/radius", "Remove", "Remove$");
  await admin.reads("No gateways yet");
});

test("a policy is switched off, changed back and exported", async () => {
  await does("/manage/policies", "People type the password of the user store, then the code$");
  await admin.types("Name", "pin_office");
  await admin.presses("Save");
  await admin.reads("saved");
  await admin.presses("Switch off");
  await admin.reads("Switched off");
  const active = async () => (await cluster.call("/system/getPolicy", { name: "pin_office", display_inactive: "1" })).pin_office.active;
  assert.equal(await active(), "False");
  await admin.presses("Undo");
  await page.waitForLoadState();
  await admin.reads("In force");
  assert.equal(await active(), "True");
  await does("/manage/policies/pin_office", "Delete", "Delete$");
  await admin.reads("pin_office deleted");
});

test("the cluster is compared, led by another node and backed up", async () => {
  await does("/manage/cluster", "Compare now");
  await admin.reads("hold the same data");
  const leader = await cluster.leader();
  await does("/manage/cluster");
  await page.locator("tbody tr").filter({ hasText: "Let it lead" }).first().locator("summary").click();
  await admin.presses("Let it lead");
  await admin.reads("leads now");
  assert.notEqual((await cluster.leader()).id, leader.id);
  await does("/manage/cluster", "Back up now");
  await admin.types("Passphrase of the file", "a long passphrase");
  await admin.types("Once more", "a long passphrase");
  const [download] = await Promise.all([page.waitForEvent("download"), admin.presses("Download the backup")]);
  assert.ok(readFileSync(await download.path()).length > 1000);
  await does("/manage/cluster", "Add a node");
  await admin.types("Name or address of the new machine", "otp4.example.com");
  await admin.presses("Show the commands");
  await admin.reads("otp4.example.com");
  assert.deepEqual(complaints, []);
});
