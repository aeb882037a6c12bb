// Several tokens at once, and the keys of lists.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, beforeEach, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { Cluster, PATIENCE } from "./harness/cluster.js";
import { Office } from "./harness/office.js";

/** More than a page of the list has. */
const TOKENS = 40;

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open();
for (let number = 10; number < 10 + TOKENS; number++) await office.equip("hmac", `STOCK${number}`, "");
const browser = await openBrowser(cluster);
const { page, complaints } = await openPage(await visitor(browser, { cookies: cluster.cookies }));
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
const ticks = () => page.locator("tbody :checked").count();

test("keys move, select and go to pages, and can be switched off", async () => {
  await page.getByLabel("Search").press("ArrowDown");
  for (const key of ["x", "j", "j", "Shift+X"]) await page.keyboard.press(key);
  assert.equal(await ticks(), 3);
  await page.keyboard.press("?");
  await admin.reads("these keys");
  await page.getByLabel("Use these keys").uncheck();
  await page.keyboard.press("Escape");
  await page.locator("tbody a").first().focus();
  await page.keyboard.press("x");
  assert.equal(await ticks(), 3);
  await page.evaluate(() => document.getElementById("shortcuts").showPopover());
  await page.getByLabel("Use these keys").check();
  await page.keyboard.press("Escape");
  await page.locator("tbody a").first().focus();
  await page.keyboard.press("g");
  await page.keyboard.press("c");
  await admin.reads("All is well");
});

test("what is ticked is changed", async () => {
  await page.getByLabel("Select all on this page").check();
  await admin.presses("Disable$");
  await admin.reads("15 tokens disabled");
  assert.deepEqual(await counts(), [TOKENS, TOKENS - 15]);
});

test("so is everything that the search finds", async () => {
  await page.locator("tbody input").first().check();
  await page.getByLabel(`All ${TOKENS} that match`).check();
  await admin.presses("Disable$");
  await admin.reads(`${TOKENS} tokens disabled`);
  assert.deepEqual(await counts(), [TOKENS, 0]);
});

test("tokens do not wait for a directory that does not answer", async () => {
  const connections = [];
  const silent = createServer((connection) => connections.push(connection)).listen(0, "127.0.0.1");
  await once(silent, "listening");
  await cluster.call("/system/setResolver", {
    name: "deaf", type: "ldapresolver", LDAPURI: `ldap://127.0.0.1:${silent.address().port}`, LDAPBASE: "dc=example", BINDDN: "", BINDPW: "",
    EnforceTLS: "False", LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", USERINFO: '{"username":"uid"}',
    UIDTYPE: "entryUUID", TIMEOUT: String(PATIENCE / 1000),
  });
  await cluster.call("/system/setRealm", { realm: "far", resolvers: "useridresolver.LDAPIdResolver.IdResolver.deaf" });
  await admin.types("Search", "STOCK2");
  await admin.reads("STOCK21");
  await admin.reads("still being asked");
  // The directory fails only now, so the tokens were shown while the search was waiting for it.
  silent.close();
  for (const connection of connections) connection.destroy();
  await admin.reads("deaf does not answer");
  await admin.reads("STOCK21");
  await cluster.call("/system/delRealm", { realm: "far" });
});

test("many tokens are deleted only by their number", async () => {
  await page.locator("tbody input").first().check();
  await page.getByLabel(`All ${TOKENS} that match`).check();
  await admin.presses("Delete");
  await admin.types("Type their number", "4");
  await admin.presses("Delete");
  await admin.reads("That is not their number");
  assert.deepEqual(await counts(), [TOKENS, 0]);
  await admin.types("Type their number", String(TOKENS));
  await admin.presses("Delete");
  await admin.reads(`${TOKENS} tokens deleted`);
  assert.deepEqual(complaints, []);
});
