// Tests what an administrator does after an attack: unblock an address and unlock a user.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeAt } from "./harness/code.js";
import { Fixtures, PASSWORD, PIN, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { ANY_SIZE } from "./harness/size.js";

const [HOME, ATTACKER] = ["198.51.100.7", "203.0.113.66"];

const cluster = await Cluster.start(ANY_SIZE);
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
const browser = await openBrowser(cluster);
const context = await createContext(browser, {});
await context.addInitScript(axe);
const { page } = await openPage(context);
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});

const open = (path) => page.goto(cluster.nodes[0].http + path);
const logIn = (user, pass, station) => cluster.call("/validate/check", { user, realm: REALM, pass, calling_station_id: station });

await cluster.call("/system/setConfig", { "protection.gateways": "10.0.0.0/8", "protection.spraying_users": 2 });
await cluster.call("/admins/add", { username: "olga", password: PASSWORD, role: "owner", password_only: true });
await open("/manage/login");
await admin.fill("Username", "olga");
await admin.fill("Password", PASSWORD);
await admin.press("Sign in");
await admin.expectText("Dashboard");

test("an administrator finds a blocked address among many and unblocks it", async () => {
  for (const source of [ATTACKER, ...Array.from({ length: 50 }, (_, number) => `2001:db8:aaaa:${number + 1000}::1`)]) {
    await Promise.all(["root", "guest"].map((user) => logIn(user, "wrong", source)));
  }
  await admin.press("Protection");
  await admin.expectText("50 of 51");
  await admin.search(ATTACKER);
  await admin.expectText("1 of 1");
  assert.deepEqual(await inspect(page, "protection-blocked", DEVICES[0]), []);
  await admin.press("Unblock");
  await admin.expectText(`${ATTACKER} is no longer blocked`);
  assert.equal((await cluster.call("/system/getBlockedSources")).sources.length, 50);
});

test("the user page explains a lock for unfamiliar networks and lifts it", async () => {
  const [seed, hotel] = [await fixtures.enroll("hmac", "H1", "alice"), "203.0.113.9"];
  assert.equal(await logIn("alice", PIN + codeAt(seed, 0), HOME), true);
  for (let guess = 0; guess < 12; guess++) await logIn("alice", "wrong", hotel);
  await open(`/manage/users/${REALM}/alice`);
  await admin.expectText("Alice can log in from familiar networks");
  await admin.expectText("Failed attempts on H1 from other networks: 12. Locked there until");
  assert.deepEqual(await inspect(page, "user-attacked", DEVICES[0]), []);
  await admin.press("Unlock");
  await admin.expectText("alice unlocked");
  assert.equal(await logIn("alice", PIN + codeAt(seed, 1), hotel), true);
});
