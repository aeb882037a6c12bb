// The way of somebody who has just started a cluster and looks at nothing but its pages: from an empty one to the first login.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { codeAt, seedOf } from "./harness/code.js";
import { ACCOUNT, BASE, openDirectory } from "./harness/directory.js";

const TOKENS = 500;
const PEOPLE = [["alice", "Alice", "Adams"], ["bob", "Bob", "Brown"], ["carla", "Carla", "Cruz"]];

const cluster = await Cluster.start();
const directory = await openDirectory(cluster.folder, PEOPLE.map(([login, first, last]) => ({ login, first, last })));
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
  directory.stop();
});

test("from an empty cluster to the first login", async () => {
  const { page, complaints } = await openPage(await visitor(browser));
  const admin = new Administrator(page);
  const seeds = Array.from({ length: TOKENS }, (_, number) => seedOf(`FT${1000 + number}`));
  const order = ["serial,key,type,digits", ...seeds.map((seed, number) => `FT${1000 + number},${seed.toString("hex")},hotp,6`)];

  await page.goto(cluster.nodes[0].http);
  await admin.types("Login", ADMINISTRATOR.login);
  await admin.types("Password", ADMINISTRATOR.password);
  await admin.presses("Sign in");

  await admin.presses("Connect a user store");
  await admin.presses("LDAP directory");
  await admin.types("Server", directory.address);
  await admin.types("Where in it are the people?", BASE);
  await admin.types("Account that looks people up", ACCOUNT.name);
  await admin.types("Its password", ACCOUNT.password);
  await admin.presses("Encryption");
  await page.getByLabel("Encrypt the connection").selectOption({ label: "No: passwords can be read on the way" });
  await admin.presses("Test");
  await admin.reads("It answers: 3 people");
  await admin.reads("alice@corp.example");
  await admin.types("Name of the new realm", "office");
  await admin.types("What shall the store be called?", "corp");
  await admin.presses("Save");

  await admin.presses("Tokens");
  await admin.presses("Import");
  await admin.chooses("Choose the file", { name: "order.csv", mimeType: "text/csv", buffer: Buffer.from(order.join("\n")) });
  await admin.presses(`Import these ${TOKENS}`);
  await admin.reads(`${TOKENS} tokens imported`);

  await admin.presses("Policies");
  await admin.presses("People type the password of the user store, then the code$");
  await admin.presses("Save");
  await admin.reads("saved");

  await admin.presses("Tokens");
  await admin.searches("alice");
  await admin.presses("New token");
  await admin.presses("Hardware token");
  await admin.types("Serial", "FT1007");
  await admin.presses("Assign");
  await admin.reads("assigned");

  assert.equal(await cluster.call("/validate/check", { user: "alice", pass: `alice-password${codeAt(seeds[7], 0)}` }), true);
  await admin.presses("Audit trail");
  await admin.reads("alice@office");
  await admin.reads("Logged in");
  assert.deepEqual(complaints, []);
});
