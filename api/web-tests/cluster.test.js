// Checks that any node can serve any page, even while another node fails.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { Fixtures } from "./harness/fixtures.js";

/** In each round the leader is killed three times. */
const ROUNDS = 3;
/** Index of the audit log's action column. */
const ACTION = 4;

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(ROUNDS);
const balancer = await Balancer.start(cluster.nodes);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
});

async function fillCredentials(admin) {
  await admin.fill("Username", ADMINISTRATOR.login);
  await admin.fill("Password", ADMINISTRATOR.password);
}

test("sign-in and sign-out on one node take effect on all nodes", async () => {
  const [first, second, third] = cluster.nodes.map((node) => node.http);
  const { page, errors } = await openPage(await createContext(browser));
  const admin = new Administrator(page);
  await page.goto(`${first}/manage/`);
  await fillCredentials(admin);
  await admin.press("Sign in");
  await admin.expectText("No tokens yet");
  await page.goto(`${second}/manage/users`);
  assert.equal(page.url(), `${second}/manage/users`);
  await page.goto(`${third}/manage/tokens`);
  await admin.press("sign out");
  await admin.expectText("Administration");
  await page.goto(`${first}/manage/tokens`);
  assert.equal(new URL(page.url()).pathname, "/manage/login");
  assert.deepEqual(errors, []);
});

test("form input survives session expiry", async () => {
  await fixtures.enroll("hmac", "KEY1", "");
  const context = await createContext(browser, { cookies: cluster.cookies });
  const { page, errors } = await openPage(context);
  const admin = new Administrator(page);
  await page.clock.install();
  await page.goto(`${balancer.address}/manage/tokens/KEY1?ask=edit`);
  await admin.fill("Description", "in the safe");
  await context.clearCookies();
  await page.clock.fastForward("45:00");
  await admin.press("Save");
  await fillCredentials(admin);
  await admin.press("Sign in");
  await admin.expectText("KEY1 changed");
  assert.equal((await fixtures.token("KEY1"))["LinOtp.TokenDesc"], "in the safe");
  // The browser logs the 401 for the missing session.
  assert.deepEqual(errors.filter((text) => !text.includes("401")), []);
});

test("a leader failure between clicks causes no error page or duplicate action", async () => {
  const { page, errors } = await openPage(await createContext(browser));
  const admin = new Administrator(page);
  /** Kills the leader, presses a button right away and waits for the expected text. */
  const pressWithoutLeader = async (label, expected) => {
    const leader = await cluster.leader();
    await balancer.killBetweenRequests(cluster, leader);
    await admin.press(label);
    await admin.expectText(expected);
    await cluster.restart(leader);
  };
  for (let round = 0; round < ROUNDS; round++) {
    const { login } = fixtures.nextUser();
    const serial = `T${login.toUpperCase()}`;
    await fixtures.enroll("totp", serial, login);
    await fixtures.lock(login);
    await page.goto(`${balancer.address}/manage/tokens/${serial}`);
    await fillCredentials(admin);
    await pressWithoutLeader("Sign in", "failed attempts in a row");
    await pressWithoutLeader("Unlock", `${serial} unlocked`);
    await admin.press("Report lost");
    await pressWithoutLeader("Confirm the loss", "The lost methods are disabled");
    const { rows } = await cluster.request("/audit/search", { serial, action: "admin/%" });
    const actions = rows.map(({ cell }) => cell[ACTION]);
    assert.deepEqual(actions, ["admin/init", "admin/set", "admin/reset", "admin/losttoken"]);
    assert.equal((await fixtures.tokensOf(login)).length, 2);
    await page.goto(`${balancer.address}/manage/tokens`);
    await admin.press("sign out");
    await admin.expectText("Administration");
  }
  assert.deepEqual(errors, []);
});

test("the cluster page reports loss of quorum", async () => {
  const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
  const admin = new Administrator(page);
  const [survivor, ...dead] = cluster.nodes;
  await page.goto(`${survivor.http}/manage/cluster`);
  for (const node of dead) await cluster.kill(node);
  await page.goto(`${survivor.http}/manage/cluster`);
  await admin.expectText("No quorum. This node cannot process logins");
  assert.equal(await page.getByText("No quorum", { exact: true }).count(), 1, "the sidebar agrees");
  await Promise.all(dead.map((node) => cluster.restart(node)));
  await page.goto(`${survivor.http}/manage/cluster`);
  await admin.expectText("Tolerates 1 failure");
});

test("a sign-out without a quorum does not pass for one", async () => {
  const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
  const admin = new Administrator(page);
  const [survivor, ...dead] = cluster.nodes;
  await page.goto(`${survivor.http}/manage/cluster`);
  for (const node of dead) await cluster.kill(node);
  await admin.press("Sign out");
  await admin.expectText("You may still be signed in");
  await Promise.all(dead.map((node) => cluster.restart(node)));
});
