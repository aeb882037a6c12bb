// Pages are served by all nodes together, also while one of them dies.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { Office } from "./harness/office.js";

/** In each round the leader is killed three times. */
const ROUNDS = 3;
/** The column of the audit trail that says what was done. */
const ACTION = 4;

// Without a majority a page waits for this long.
const cluster = await Cluster.start({ commitTimeoutMs: 15_000 });
const office = new Office(cluster);
await office.open(ROUNDS);
const balancer = await Balancer.start(cluster.nodes);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
});

async function fillIn(admin) {
  await admin.types("Login", ADMINISTRATOR.login);
  await admin.types("Password", ADMINISTRATOR.password);
}

test("a session begun at one node is good at the others, and so is its end", async () => {
  const [first, second, third] = cluster.nodes.map((node) => node.http);
  const { page, complaints } = await openPage(await visitor(browser));
  const admin = new Administrator(page);
  await page.goto(`${first}/manage/`);
  await fillIn(admin);
  await admin.presses("Sign in");
  await admin.reads("No tokens yet");
  await page.goto(`${second}/manage/users`);
  assert.equal(page.url(), `${second}/manage/users`);
  await page.goto(`${third}/manage/tokens`);
  await admin.presses("sign out");
  await admin.reads("Administration");
  await page.goto(`${first}/manage/tokens`);
  assert.equal(new URL(page.url()).pathname, "/manage/login");
  assert.deepEqual(complaints, []);
});

test("a session that has ended costs nobody what they have typed", async () => {
  await office.equip("hmac", "KEY1", "");
  const context = await visitor(browser, { cookies: cluster.cookies });
  const { page, complaints } = await openPage(context);
  const admin = new Administrator(page);
  await page.clock.install();
  await page.goto(`${balancer.address}/manage/tokens/KEY1?ask=edit`);
  await admin.types("Description", "in the safe");
  await context.clearCookies();
  await page.clock.fastForward("45:00");
  await admin.presses("Save");
  await fillIn(admin);
  await admin.presses("Sign in");
  await admin.reads("KEY1 changed");
  assert.equal((await office.token("KEY1"))["LinOtp.TokenDesc"], "in the safe");
  // The browser tells that there was no session.
  assert.deepEqual(complaints.filter((text) => !text.includes("401")), []);
});

test("the leader dies between two clicks: no error page, and nothing is done twice", async () => {
  const { page, complaints } = await openPage(await visitor(browser));
  const admin = new Administrator(page);
  /** Presses a button just after the leader was killed, and waits for what the page says then. */
  const pressesWithoutLeader = async (words, answer) => {
    const leader = await cluster.leader();
    await cluster.kill(leader);
    await admin.presses(words);
    await admin.reads(answer);
    await cluster.revive(leader);
  };
  for (let round = 0; round < ROUNDS; round++) {
    const { login } = office.hire();
    const serial = `T${login.toUpperCase()}`;
    await office.equip("totp", serial, login);
    await office.lock(login);
    await page.goto(`${balancer.address}/manage/tokens/${serial}`);
    await fillIn(admin);
    await pressesWithoutLeader("Sign in", "wrong codes in a row");
    await pressesWithoutLeader("Unlock", `${serial} unlocked`);
    await admin.presses("Lost");
    await pressesWithoutLeader("Replace", "The lost token is disabled");
    const { rows } = await cluster.ask("/audit/search", { serial, action: "admin/%" });
    const done = rows.map(({ cell }) => cell[ACTION]);
    assert.deepEqual(done, ["admin/init", "admin/set", "admin/reset", "admin/losttoken"]);
    assert.equal((await office.tokensOf(login)).length, 2);
    await page.goto(`${balancer.address}/manage/tokens`);
    await admin.presses("sign out");
    await admin.reads("Administration");
  }
  assert.deepEqual(complaints, []);
});

test("without a majority the page about the cluster says so", async () => {
  const { page } = await openPage(await visitor(browser, { cookies: cluster.cookies }));
  const admin = new Administrator(page);
  const [left, ...dead] = cluster.nodes;
  for (const node of dead) await cluster.kill(node);
  await page.goto(`${left.http}/manage/cluster`);
  await admin.reads("No majority. Nobody can log in here");
  await Promise.all(dead.map((node) => cluster.revive(node)));
  await page.goto(`${left.http}/manage/cluster`);
  await admin.reads("All is well");
});
