// Tests the dashboard's links, its behaviour with an unresponsive directory, and the self-enrollment switch.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { createContext, openBrowser, openPage, plugInKey } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures, PIN } from "./harness/fixtures.js";
import { ANY_SIZE } from "./harness/size.js";
import { User } from "./harness/user.js";

const cluster = await Cluster.start(ANY_SIZE);
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
await fixtures.enrollSamples();
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

// Browsers allow passkeys over plain HTTP only on `localhost`.
const site = cluster.nodes[0].http.replace("127.0.0.1", "localhost");
const cookies = cluster.cookies.map((cookie) => ({ ...cookie, domain: "localhost" }));
const { page, errors } = await openPage(await createContext(browser, { cookies }));
const admin = new Administrator(page);
const openDashboard = () => page.goto(`${site}/manage/?wait=true`);

test("numbers link to their lists", async () => {
  for (const [link, listed, omitted] of [
    ["Wrong code 3", "alice@office", "bob@office"],
    ["1 locked", "Alice Adams", "Bob Brown"],
    ["10 not enrolled", "Zoe Zimmer", "Bob Brown"],
    ["Counter-based .* 4", "FT1000004711", "TOTP00027C41"],
  ]) {
    await openDashboard();
    await admin.press(link);
    await admin.expectText(listed);
    assert.equal(await page.getByText(omitted).count(), 0, link);
  }
  assert.deepEqual(errors, []);
});

test("one switch lets users enroll an app and a passkey", async () => {
  await openDashboard();
  await admin.press("Turn on self-service");
  await page.waitForLoadState();
  await admin.press("Let users enroll themselves");
  await admin.press("Save");
  await admin.expectText("Passkeys are registered for localhost");

  const { page: portal } = await openPage(await createContext(browser));
  await plugInKey(portal);
  const user = new User(portal, site);
  await user.signIn("zoe");
  await user.fill("Choose a PIN", PIN);
  await user.setUpPhone();
  await user.press("Add another");
  await user.press("Passkey");
  await user.expectText("Setup complete");
  assert.equal((await fixtures.tokensOf("zoe")).length, 2);

  // Use a browser without the passkey, like someone who has only the password.
  const other = new User((await openPage(await createContext(browser))).page, site);
  const reachesPortal = async (login) => {
    await other.signInDirectly(login);
    return !/\/(confirm|login)/.test(other.page.url());
  };
  // Alice's token is locked, and Petra's is disabled.
  for (const login of ["zoe", "alice", "petra"]) assert.equal(await reachesPortal(login), false, login);
  assert.equal(await reachesPortal("yusuf"), true);

  await admin.press("Let users enroll themselves");
  await admin.press("Save");
  await admin.expectText("Self-enrollment is off");
  for (const login of ["zoe", "xenia"]) assert.equal(await reachesPortal(login), false, login);
});

test("the checklist can be hidden", async () => {
  await openDashboard();
  await Promise.all([page.waitForEvent("load"), admin.press("Hide")]);
  await admin.expectText("Accepted logins");
  assert.equal(await page.getByText("Finish setting up").count(), 0);
});

test("an unresponsive directory is reported without a reload", async (context) => {
  const directory = createServer((socket) => socket.on("error", () => {}).unref()).listen(0, "127.0.0.1");
  await once(directory, "listening");
  context.after(() => directory.close());
  await cluster.call("/system/setResolver", {
    name: "stalled", type: "ldapresolver", LDAPURI: `ldap://127.0.0.1:${directory.address().port}`, LDAPBASE: "dc=example",
    BINDDN: "cn=reader", BINDPW: "secret", TIMEOUT: "2", LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)",
    LDAPSEARCHFILTER: "(uid=*)", USERINFO: '{"username": "uid"}',
  });
  await cluster.call("/system/setRealm", { realm: "branch", resolvers: "useridresolver.LDAPIdResolver.IdResolver.stalled" });
  await page.goto(`${site}/manage/`);
  for (const text of ["Unreachable", /^Reachable/, "User list incomplete", / of 26$/]) await admin.expectText(text);
  assert.deepEqual(errors, []);
});
