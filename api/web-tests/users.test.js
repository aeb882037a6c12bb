// Tests the user list, the search and invitation jobs against OpenLDAP and an SMTP server. The tests build on each other.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster, waitUntil } from "./harness/cluster.js";
import { ACCOUNT, BASE, startLdapServer } from "./harness/directory.js";
import { startMailbox } from "./harness/mailbox.js";
import { ANY_SIZE } from "./harness/size.js";

const LINK = /http:\S+\/selfservice\/link\S+/;
const USERS = [
  { login: "alice", first: "Alice", last: "Adams" },
  { login: "malice", first: "=1+1", last: '"Mal"' },
  { login: "jm", first: "Jörg", last: "Müller" },
  // The spaces make this user's email address invalid.
  { login: "not valid", first: "Nora", last: "Nomail" },
];

/** @param {string} name @param {string[]} members */
const group = (name, members) =>
  [`dn: cn=${name},${BASE}`, "objectClass: groupOfNames", `cn: ${name}`, ...members.map((rdn) => `member: ${rdn},${BASE}`)].join("\n");
// The two groups contain each other.
const GROUPS = [group("Sales", ["uid=jm", "cn=VPN"]), group("VPN", ["uid=alice", "uid=not valid", "cn=Sales"])];

const cluster = await Cluster.start(ANY_SIZE);
const site = cluster.nodes[0].http;
const directory = await startLdapServer(cluster.dir, USERS, { extraEntries: GROUPS });
const mailbox = await startMailbox(cluster);
const browser = await openBrowser(cluster);
const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
const admin = new Administrator(page);
await addRealm("office", directory.address);
after(async () => {
  await browser.close();
  await cluster.stop();
  directory.stop();
  mailbox.stop();
});

/** @param {string} name @param {string} address */
async function addRealm(name, address) {
  await cluster.call("/system/setResolver", {
    name, type: "ldapresolver", LDAPURI: address, LDAPBASE: BASE, BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password, SIZELIMIT: "2",
    LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", UIDTYPE: "entryUUID", EnforceTLS: "False",
    USERINFO: JSON.stringify({ username: "uid", givenname: "givenName", surname: "sn", email: "mail" }),
  });
  await cluster.call("/system/setRealm", { realm: name, resolvers: `ldapresolver.${name}` });
}

test("the list and its export ignore the resolver's size limit", async () => {
  await page.goto(`${site}/manage/users`);
  await admin.expectText("Not enrolled 4");
  const [download] = await Promise.all([page.waitForEvent("download"), admin.press("Export CSV")]);
  const lines = (await text(await download.createReadStream())).trim().split("\r\n");
  assert.equal(lines.length, 5);
  assert.equal(lines[1], `"malice","office","'=1+1 ""Mal""","malice@corp.example","not_enrolled","",""`);
});

test("both searches find login@realm, email addresses and names without accents", async () => {
  for (const list of ["users", "tokens"]) {
    for (const [query, login] of [["alice@office", "alice"], ["jorg Muller", "jm"], ["Mueller", "jm"], ["jm@corp.example", "jm"]]) {
      await page.goto(`${site}/manage/${list}?${new URLSearchParams({ q: query })}`);
      assert.equal(page.url(), `${site}/manage/users/office/${login}`);
    }
  }
});

test("a nested group is invited and reminded, and its links are revoked", async () => {
  await page.goto(`${site}/manage/users`);
  await page.getByLabel("Group").fill("vpn");
  await admin.press("Invite all \\(3\\)");
  await admin.expectText("Enrollment links need a public URL");
  assert.equal(await page.getByLabel("Group").inputValue(), "vpn");
  await cluster.call("/system/setConfig", { "selfservice.url": site });
  await page.reload();
  await admin.fill("Emails per minute", "600");
  await admin.press("Send 3 invitations");
  await admin.expectText("2 of 3 sent");
  await admin.expectText("not valid: Email not sent");
  const link = await mailbox.waitForMatch("jm", LINK);

  await admin.press("Send a reminder now");
  assert.equal(await mailbox.waitForMatch("jm", LINK, 1), link);
  assert.deepEqual(mailbox.messagesTo("malice"), []);

  await admin.press("Revoke unused links");
  await admin.press("Revoke links");
  await admin.expectText("Links no longer valid");
  await page.goto(link);
  await admin.expectText("This link is no longer valid");
});

test("a directory that cuts its list short is reported, but can still be searched", async (t) => {
  const limited = await startLdapServer(join(cluster.dir, "limited"), USERS, { sizeLimit: 2 });
  t.after(limited.stop);
  await addRealm("branch", limited.address);
  await page.goto(`${site}/manage/users?realm=branch`);
  await admin.expectText("The resolver branch returned only some of its users");
  await assert.rejects(cluster.call("/admin/invitations/start", { realm: "branch" }), /only some of its users/);
  await page.goto(`${site}/manage/users?realm=branch&q=jm`);
  assert.equal(page.url(), `${site}/manage/users/branch/jm`);
});

test("the token list finds the tokens of a user who has left", async () => {
  const setUsers = async (logins, options = {}) => {
    const file = join(cluster.dir, logins.join("-"));
    writeFileSync(file, logins.map((login, id) => `${login}:x:${id}:1:::\n`).join(""));
    await cluster.call("/system/setResolver", { name: "temps", type: "passwdresolver", fileName: file, ...options });
  };
  await setUsers(["stays", "leaves"]);
  await cluster.call("/system/setRealm", { realm: "temps", resolvers: "passwdresolver.temps" });
  for (const user of ["stays", "leaves"]) await cluster.call("/admin/init", { type: "spass", serial: `T-${user}`, user, realm: "temps", pin: "1" });
  await setUsers(["stays"], { previous_name: "temps" });
  await page.goto(`${site}/manage/tokens`);
  await admin.press("Find orphaned tokens");
  await page.waitForURL(/orphaned/);
  await admin.expectText("T-leaves");
  assert.equal(await page.getByText("T-stays").count(), 0);
  await admin.expectText("leaves (former user)");

  await admin.press("Review leavers");
  await admin.expectText("This needs approval");
  await admin.expectText("leaves (former user)");
  await admin.press("Approve and run");
  await waitUntil("the job has run", async () => (await cluster.call("/system/leavers/status")).last_run);
  await page.goto(`${site}/manage/leavers`);
  await admin.expectText("1 disabled, 0 deleted");
  const { data } = await cluster.call("/admin/show", { serial: "T-*" });
  assert.deepEqual(data.filter((token) => token["LinOtp.Isactive"]).map((token) => token["User.username"]), ["stays"]);
});

test("invitations start in a realm that has matching users", async () => {
  await cluster.call("/system/setDefaultRealm", { realm: "temps" });
  await page.goto(`${site}/manage/users?group=vpn`);
  await admin.press("Invite all");
  await admin.expectText("View or filter");
  assert.match(await page.locator(".chip[aria-current]").innerText(), /^(branch|office)$/);
});
