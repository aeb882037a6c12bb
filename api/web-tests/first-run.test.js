// Sets up an empty cluster through the admin UI alone, up to the first login.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { codeAt, seedOf } from "./harness/code.js";
import { ACCOUNT, BASE, startLdapServer } from "./harness/directory.js";
import { ANY_SIZE } from "./harness/size.js";

const TOKENS = 500;
const USERS = [["alice", "Alice", "Adams"], ["bob", "Bob", "Brown"], ["carla", "Carla", "Cruz"]];

const cluster = await Cluster.start(ANY_SIZE);
const directory = await startLdapServer(cluster.dir, USERS.map(([login, first, last]) => ({ login, first, last })));
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
  directory.stop();
});

test("from an empty cluster to the first login", async () => {
  const { page, errors } = await openPage(await createContext(browser));
  const admin = new Administrator(page);
  const seeds = Array.from({ length: TOKENS }, (_, number) => seedOf(`FT${1000 + number}`));
  const order = ["serial,key,type,digits", ...seeds.map((seed, number) => `FT${1000 + number},${seed.toString("hex")},hotp,6`)];

  await page.goto(cluster.nodes[0].http);
  await admin.fill("Username", ADMINISTRATOR.login);
  await admin.fill("Password", ADMINISTRATOR.password);
  await admin.press("Sign in");

  await admin.press("Add a resolver");
  await admin.press("LDAP directory");
  await admin.fill("Servers", directory.address);
  await admin.fill("Base DN", BASE);
  await admin.fill("Bind DN", ACCOUNT.name);
  await admin.fill("Bind password", ACCOUNT.password);
  await admin.press("Encryption");
  await page.getByLabel("Use STARTTLS").selectOption({ label: "No (passwords are sent in plain text)" });
  await admin.press("Test");
  await admin.expectText("Connected. 3 users found");
  await admin.expectText("alice@corp.example");
  await admin.fill("Name of the new realm", "office");
  await admin.fill("Resolver name", "corp");
  await admin.press("Save");

  await admin.press("Tokens");
  await admin.press("Import");
  await admin.chooseFile("Choose the file", { name: "order.csv", mimeType: "text/csv", buffer: Buffer.from(order.join("\n")) });
  await admin.press(`Import these ${TOKENS}`);
  await admin.expectText(`${TOKENS} tokens imported`);

  await admin.press("Policies");
  await admin.press("Users enter their password, then the code$");
  await admin.press("Save");
  await admin.expectText("saved");

  await admin.press("Tokens");
  await admin.search("alice");
  await admin.press("New token");
  await admin.press("Hardware token");
  await admin.fill("Serial", "FT1007");
  await admin.press("Assign");
  await admin.expectText(/\bassigned/);

  assert.equal(await cluster.call("/validate/check", { user: "alice", pass: `alice-password${codeAt(seeds[7], 0)}` }), true);
  await admin.press("Audit log");
  await admin.expectText("alice@office");
  await admin.expectText("Logged in");
  assert.deepEqual(errors, []);
});
