// Tests bulk actions and keyboard shortcuts in the token list.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, beforeEach, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster, TIMEOUT_MS } from "./harness/cluster.js";
import { Fixtures } from "./harness/fixtures.js";

/** More than fit on one page. */
const TOKENS = 40;

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
for (let number = 10; number < 10 + TOKENS; number++) await fixtures.enroll("hmac", `STOCK${number}`, "");
const browser = await openBrowser(cluster);
const { page, errors } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
});
beforeEach(() => page.goto(`${cluster.nodes[0].http}/manage/tokens?q=STOCK`));

const counts = async () => {
  const { data } = await cluster.call("/admin/show", { serial: "STOCK*" });
  return [data.length, data.filter((token) => token["LinOtp.Isactive"]).length];
};
const selectedCount = () => page.locator("tbody :checked").count();

test("keyboard shortcuts move, select and navigate, and can be disabled", async () => {
  await page.getByLabel("Search").press("ArrowDown");
  for (const key of ["x", "j", "j", "Shift+X"]) await page.keyboard.press(key);
  assert.equal(await selectedCount(), 3);
  await page.keyboard.press("?");
  await admin.expectText("show shortcuts");
  await page.getByLabel("Enable keyboard shortcuts").uncheck();
  await page.keyboard.press("Escape");
  await page.locator("tbody a").first().focus();
  await page.keyboard.press("x");
  assert.equal(await selectedCount(), 3);
  await page.evaluate(() => document.getElementById("shortcuts").showPopover());
  await page.getByLabel("Enable keyboard shortcuts").check();
  await page.keyboard.press("Escape");
  await page.locator("tbody a").first().focus();
  await page.keyboard.press("g");
  await page.keyboard.press("c");
  await admin.expectText("Tolerates 1 failure");
});

test("a bulk action applies to the selected tokens", async () => {
  await page.getByLabel("Select all on this page").check();
  for (const label of ["Disable…", "Disable$"]) await admin.press(label);
  await admin.expectText("15 tokens disabled");
  assert.deepEqual(await counts(), [TOKENS, TOKENS - 15]);
});

test("a bulk action can apply to all search results", async () => {
  await page.locator("tbody input").first().check();
  await page.getByLabel(`All ${TOKENS} matching tokens`).check();
  for (const label of ["Disable…", "Disable$"]) await admin.press(label);
  await admin.expectText(`${TOKENS} tokens disabled`);
  assert.deepEqual(await counts(), [TOKENS, 0]);
});

test("an unresponsive resolver does not delay token results", async () => {
  const connections = [];
  const unresponsive = createServer((connection) => connections.push(connection)).listen(0, "127.0.0.1");
  await once(unresponsive, "listening");
  await cluster.call("/system/setResolver", {
    name: "stalled", type: "ldapresolver", LDAPURI: `ldap://127.0.0.1:${unresponsive.address().port}`, LDAPBASE: "dc=example", BINDDN: "", BINDPW: "",
    EnforceTLS: "False", LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", USERINFO: '{"username":"uid"}',
    UIDTYPE: "entryUUID", TIMEOUT: String(TIMEOUT_MS / 1000),
  });
  await cluster.call("/system/setRealm", { realm: "far", resolvers: "useridresolver.LDAPIdResolver.IdResolver.stalled" });
  await admin.fill("Search", "STOCK2");
  await admin.expectText("STOCK21");
  await admin.expectText("Still searching resolvers");
  // The directory fails only now, so the tokens were shown while the search was waiting for it.
  unresponsive.close();
  for (const connection of connections) connection.destroy();
  await admin.expectText("stalled is unreachable");
  await admin.expectText("STOCK21");
  await cluster.call("/system/delRealm", { realm: "far" });
});

test("bulk deletion requires typing the token count", async () => {
  await page.locator("tbody input").first().check();
  await page.getByLabel(`All ${TOKENS} matching tokens`).check();
  await admin.press("Delete");
  await admin.fill(`Type ${TOKENS} to confirm`, "4");
  await admin.press("Delete");
  await admin.expectText("The number does not match");
  assert.deepEqual(await counts(), [TOKENS, 0]);
  await admin.fill(`Type ${TOKENS} to confirm`, String(TOKENS));
  await admin.press("Delete");
  await admin.expectText(`${TOKENS} tokens deleted`);
  assert.deepEqual(errors, []);
});

test("a token opens whatever its serial is", async () => {
  for (const serial of ["new", "import", "~new"]) {
    await fixtures.enroll("hmac", serial, "", "odd name");
    await page.goto(`${cluster.nodes[0].http}/manage/tokens?show=unassigned&q=odd`);
    const row = page.locator("tr").filter({ has: page.getByText(serial, { exact: true }) });
    if ((await page.locator("#token").count()) === 0) await row.locator("a.whole").click();
    await admin.press("Edit");
    await admin.expectText(`OTP token · ${serial}`);
  }
});

test("a file of serials and seeds is not taken for daily passwords", async () => {
  await page.goto(`${cluster.nodes[0].http}/manage/tokens/import`);
  const buffer = Buffer.from("VENDOR1 3132333435363738393031323334353637383930\n");
  await page.locator("[name=file]").setInputFiles({ name: "seeds.txt", mimeType: "text/plain", buffer });
  await admin.expectText("put a comma between them");
});
