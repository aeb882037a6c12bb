// Sets up a help desk through the admin UI, and lets it handle a lost phone. The tests build on each other.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { nextCode, seedOf } from "./harness/code.js";
import { ACCOUNT, BASE, startLdapServer } from "./harness/directory.js";
import { Fixtures, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { ANY_SIZE } from "./harness/size.js";
import { User } from "./harness/user.js";

const GROUP = "cn=owners,dc=corp,dc=example";

const cluster = await Cluster.start(ANY_SIZE);
const site = cluster.nodes[0].http;
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
const directory = await startLdapServer(cluster.dir, [
  { login: "olga", first: "Olga", last: "Olsen", groups: [GROUP] },
  { login: "paul", first: "Paul", last: "Price" },
]);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
  directory.stop();
});

/** Opens a page in a window of its own. */
async function open(path, cookies = []) {
  const context = await createContext(browser, { cookies });
  await context.addInitScript(axe);
  const { page } = await openPage(context);
  await page.goto(site + path);
  return new User(page, site);
}

async function signIn(login, path) {
  const user = await open(path);
  await user.fill("Username", login);
  await user.fill("Password", `${login}-password`);
  await user.press("Sign in");
  await user.fill(/code/i, nextCode(seedOf(login)));
  await user.page.waitForURL((url) => url.pathname === new URL(path, site).pathname);
  return user;
}

const addToken = (user) => cluster.call("/admin/init", { type: "totp", otpkey: seedOf(user).toString("hex"), user, realm: "linotp_admins" });

test("a policy that takes the saver's permissions needs a confirmation", async () => {
  const admin = await open("/manage/policies/new", cluster.cookies);
  await admin.press("Grant access to the audit log");
  await admin.fill(/^Users$/, "helen");
  await admin.press("Save$");
  await admin.expectText("You would lose permissions");
  assert.deepEqual(await cluster.call("/system/getPolicy", {}), {});
  assert.deepEqual(await inspect(admin.page, "policy-warning", DEVICES[0]), []);
  await admin.press("Save anyway");
  await admin.expectText("audit_log_access saved");
  await admin.page.getByRole("heading", { level: 1, name: "Grant access to the audit log" }).waitFor();
  await cluster.call("/system/delPolicy", { name: "audit_log_access" });
});

test("a new help desk finishes a lost-phone call", async () => {
  await cluster.call("/system/setConfig", { "selfservice.url": site });
  await fixtures.enroll("totp", "LOST1", "alice");
  const admin = await open("/manage/administrators?ask=add", cluster.cookies);
  await admin.fill("Username", "helen");
  await admin.fill("New password", "helen-password");
  await admin.press("Help desk");
  await admin.press(`${REALM}$`);
  await admin.press("Add$");
  await admin.expectText("/selfservice/link");
  await addToken("helen");
  assert.equal((await admin.page.goto(`${site}/manage/cluster`)).status(), 200);

  const helen = await signIn("helen", `/manage/users/${REALM}/alice`);
  await helen.press("Lost phone");
  await helen.press("Confirm the loss");
  const link = await helen.page.getByText("/selfservice/link").textContent();
  const alice = await open(link.slice(site.length));
  await alice.press("Get started");
  await alice.setUpPhone();
  await alice.expectText("You are all set");
  const active = (await fixtures.tokensOf("alice")).filter((token) => token["LinOtp.Isactive"]);
  assert.deepEqual(active.map((token) => token["LinOtp.TokenSerialnumber"] === "LOST1"), [false]);

  await helen.page.goto(`${site}/manage/tokens/LOST1`);
  await helen.expectText("Test a code");
  assert.equal((await helen.page.goto(`${site}/manage/policies`)).status(), 403);
  await helen.press("Change password");
  await helen.page.getByLabel("New password").waitFor();
  assert.deepEqual(await inspect(helen.page, "own-password", DEVICES[0]), []);
});

test("an LDAP group gets a role, and the help desk cannot take over its members", async () => {
  await cluster.call("/system/setResolver", {
    name: "corp", type: "ldapresolver", LDAPURI: directory.address, LDAPBASE: BASE, BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password,
    LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", UIDTYPE: "entryUUID",
    USERINFO: JSON.stringify({ username: "uid" }), EnforceTLS: "False",
  });
  await cluster.call("/system/setRealm", { realm: "corp", resolvers: "ldapresolver.corp" });
  const admin = await open("/manage/administrators", cluster.cookies);
  await admin.press("Assign a role");
  await admin.fill("Group", "owners");
  await admin.press("Owner");
  await admin.press("Save");
  await admin.expectText("has a new role");

  const paul = new URLSearchParams({ username: "paul", password: "paul-password" });
  assert.equal((await fetch(`${site}/admin/login`, { method: "POST", body: paul })).status, 401);
  await addToken("olga");
  const olga = await signIn("olga", "/manage/administrators?ask=role&username=helen");
  await olga.press("corp$");
  await olga.press("Save");
  await olga.expectText(`Help desk · corp, ${REALM}`);

  const helen = await signIn("helen", "/manage/tokens/new?user=paul@corp");
  await helen.press("Send a link instead");
  await helen.expectText("Share this link");
  await helen.page.goto(`${site}/manage/tokens/new?user=olga@corp`);
  await helen.press("Send a link instead");
  await helen.expectText("permissions that you lack");
  for (const [login, buttons] of [["paul", 1], ["olga", 0]]) {
    await cluster.call("/admin/init", { type: "hmac", genkey: 1, serial: `KEY-${login}`, user: login, realm: "corp" });
    for (const path of [`users/corp/${login}`, `tokens/KEY-${login}`]) {
      await helen.page.goto(`${site}/manage/${path}`);
      assert.equal(await helen.page.getByRole("link", { name: /^(Lost phone|Report lost)/ }).count(), buttons, path);
      assert.equal(await helen.page.getByText("you cannot change their tokens").count(), 1 - buttons, path);
    }
  }
});
