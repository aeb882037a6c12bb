// Rolls out tokens to many LDAP users through the admin UI alone, and kills the leader while the invitations are sent.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster, waitUntil } from "./harness/cluster.js";
import { nextCode } from "./harness/code.js";
import { ACCOUNT, BASE, startLdapServer } from "./harness/directory.js";
import { startMailServer } from "./harness/mailbox.js";
import { IS_FULL_SIZE } from "./harness/size.js";
import { User } from "./harness/user.js";

const USER_COUNT = IS_FULL_SIZE ? 5000 : 300;
const SENT_BEFORE_FAILURE = IS_FULL_SIZE ? 500 : 150;
const TOTAL = USER_COUNT.toLocaleString("en");
const USERS = Array.from({ length: USER_COUNT }, (_, number) => ({ login: `u${1000 + number}`, first: "Nico", last: `Name${number}` }));
const HELP_DESK = { login: "helen", password: "helen-password" };
const CONCURRENT_REQUESTS = 8;

const cluster = await Cluster.start();
const directory = await startLdapServer(cluster.dir, USERS);
const mail = await startMailServer();
const balancer = await Balancer.start(cluster.nodes);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
  directory.stop();
  mail.stop();
});

/** @param {{ login: string, password: string }} account */
async function signIn({ login, password }) {
  const { page, errors } = await openPage(await createContext(browser));
  const admin = new Administrator(page);
  await page.goto(balancer.address);
  await admin.fill("Username", login);
  await admin.fill("Password", password);
  await admin.press("Sign in");
  return { admin, page, errors };
}

/** @returns {Map<string, Set<string>>} The distinct links that each user has received. */
function linksByLogin() {
  const links = new Map();
  for (const message of mail.messages) {
    const [, login] = message.match(/^To: (\w+)@/m);
    const [link] = message.match(/http:\S+\/selfservice\/link\S+/) ?? [];
    if (link) links.set(login, (links.get(login) ?? new Set()).add(link));
  }
  return links;
}

/**
 * Waits for `count` emails. Every email restarts the timeout, so only a stuck job fails, not a slow machine.
 * @param {number} count
 */
async function waitForEmails(count) {
  while (mail.messages.length < count) {
    const received = mail.messages.length;
    await waitUntil(`email ${received + 1} has arrived`, () => mail.messages.length > received).catch(async (cause) => {
      const jobs = await cluster.call("/admin/invitations/list", null, { http: balancer.address });
      throw new Error(`the job is stuck: ${JSON.stringify(jobs)}`, { cause });
    });
  }
}

async function setUp() {
  const { admin, page, errors } = await signIn(ADMINISTRATOR);
  await admin.press("Add a resolver");
  await admin.press("LDAP directory");
  await admin.fill("Servers", directory.address);
  await admin.fill("Base DN", BASE);
  await admin.fill("Bind DN", ACCOUNT.name);
  await admin.fill("Bind password", ACCOUNT.password);
  await admin.press("Encryption");
  await page.getByLabel("Use STARTTLS").selectOption({ label: "No (passwords are sent in plain text)" });
  await admin.press("Test");
  await admin.fill("Name of the new realm", "office");
  await admin.fill("Resolver name", "corp");
  await admin.press("Save");

  await admin.press("Dashboard");
  await admin.press("Set the public URL");
  await admin.fill("Public URL", balancer.address);
  await admin.press("Save");

  await admin.press("Dashboard");
  await admin.press("Add a mail server");
  await admin.fill(/^Name$/, "mail");
  await admin.fill("Mail server", "127.0.0.1");
  await page.getByLabel("Encryption").selectOption("none");
  await admin.press("More settings");
  await admin.fill(/^Port/, String(mail.port));
  await admin.fill("Sender address", "otp@corp.example");
  await admin.press("Save");

  await admin.press("Administrators");
  await admin.press("New administrator");
  await admin.fill("Username", HELP_DESK.login);
  await admin.fill("New password", HELP_DESK.password);
  await admin.press("Help desk");
  await admin.press("office$");
  await admin.press("Add$");
  await admin.expectText("/selfservice/link");
  const exemption = { scope: "authentication", action: "mfa_login=false", realm: "linotp_admins", user: HELP_DESK.login };
  await cluster.call("/system/setPolicy", { name: "help_desk", ...exemption });
  assert.deepEqual(errors, []);
  await page.close();
}

async function inviteEveryone() {
  const { admin, page } = await signIn(HELP_DESK);
  await admin.press("Users$");
  await admin.press(`Invite all \\(${TOTAL}\\)`);
  await admin.fill("Emails per minute", "60000");
  // The stalled mail server keeps the job from finishing before the leader is dead.
  mail.stallAfter(SENT_BEFORE_FAILURE);
  await admin.press(`Send ${TOTAL} invitations`);
  await waitForEmails(SENT_BEFORE_FAILURE);
  await balancer.killBetweenRequests(cluster, await cluster.leader());
  mail.resume();
  await waitForEmails(USERS.length);
  await admin.expectText(`${TOTAL} of ${TOTAL} sent`);
  await page.close();
}

async function checkEveryLink() {
  const links = linksByLogin();
  assert.deepEqual(USERS.filter(({ login }) => links.get(login)?.size !== 1), []);
  const queue = links.entries();
  await Promise.all(Array.from({ length: CONCURRENT_REQUESTS }, async () => {
    for (const [login, [link]] of queue) {
      const text = await (await fetch(link)).text();
      assert.ok(text.includes("Get started") && text.includes(login), `the link of ${login} does not work: ${text}`);
    }
  }));
}

async function enrollThreeUsers() {
  const links = linksByLogin();
  const { page } = await openPage(await createContext(browser));
  const user = new User(page, balancer.address);
  const anyNode = { http: balancer.address };
  for (const { login } of [USERS[0], USERS[SENT_BEFORE_FAILURE], USERS.at(-1)]) {
    const [link] = links.get(login);
    await page.goto(link);
    await user.press("Get started");
    const seed = await user.setUpPhone();
    await user.expectText("You are all set");
    assert.equal(await cluster.call("/validate/check", { user: login, pass: nextCode(seed) }, anyNode), true);
    await page.goto(link);
    await user.expectText("This link is no longer valid");
  }
  const { resultset } = await cluster.call("/admin/show?page=1&pagesize=1", null, anyNode);
  assert.equal(resultset.tokens, USERS.length + 1, "each user should have exactly one token, and the help desk its link's");
}

async function checkCoverage() {
  const { admin } = await signIn(ADMINISTRATOR);
  await admin.expectText(`3 of ${TOTAL}`);
  await admin.press("Users$");
  await admin.expectText(`Invited ${(USER_COUNT - 3).toLocaleString("en")}`);
}

test("from an empty cluster to a rollout that survives the leader", async (t) => {
  for (const step of [setUp, inviteEveryone, checkEveryLink, enrollThreeUsers, checkCoverage]) {
    const start = performance.now();
    await step();
    t.diagnostic(`${step.name}: ${Math.round(performance.now() - start)} ms, ${mail.messages.length} emails so far`);
  }
});
