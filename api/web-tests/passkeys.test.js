// Passkeys, made and used by a browser with a security key that exists only in it.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, plugInKey, visitor } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { Office, PIN, REALM } from "./harness/office.js";

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open(2);
const balancer = await Balancer.start(cluster.nodes);
// Browsers allow passkeys without encryption on this name only.
const named = (address) => address.replace("127.0.0.1", "localhost");
const site = named(balancer.address);
await cluster.call("/system/setPolicy", {
  name: "passkeys", scope: "enrollment", action: "fido2_rp_id=localhost",
  realm: "*", user: "*", client: "*", active: "True",
});
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
});

/** A page of an administrator who has a security key. */
async function signedIn() {
  const context = await visitor(browser);
  const { page, complaints } = await openPage(context);
  const key = await plugInKey(page);
  const admin = new Administrator(page);
  await page.goto(`${site}/manage/`);
  await admin.types("Login", ADMINISTRATOR.login);
  await admin.types("Password", ADMINISTRATOR.password);
  await admin.presses("Sign in");
  await admin.reads("Audit trail");
  return { page, complaints, admin, key };
}

/** The administrator gives somebody a passkey, whose key is at hand. */
async function connect({ page, admin, address = site }, login) {
  await page.goto(`${address}/manage/users/${REALM}/${login}`);
  await admin.presses("New token");
  await admin.presses("Security key");
  await admin.presses("PIN and description");
  await admin.types("PIN", PIN);
  await admin.presses("Set up$");
  await admin.presses("Connect");
}

/** The browser answers a challenge. */
const answers = (page, wished) =>
  page.evaluate(async (wished) => {
    const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(wished);
    return (await navigator.credentials.get({ publicKey })).toJSON();
  }, wished);

const asked = async (login, node) => (await cluster.ask("/validate/check", { user: login, realm: REALM, pass: PIN }, node)).detail;

const isIn = (login, { transactionid }, answer, node) =>
  cluster.call("/validate/check", { user: login, realm: REALM, transactionid, pass: JSON.stringify(answer) }, node);

test("a passkey made at one node is good at the others, also while the leader dies", async () => {
  const { login } = office.hire();
  const visit = await signedIn();
  const { page, complaints, admin, key } = visit;
  await connect(visit, login);
  await admin.reads(/can log in/);
  const [token] = await office.tokensOf(login);
  assert.deepEqual([token["LinOtp.TokenType"], token["LinOtp.Isactive"]], ["fido2", true]);

  for (const [number, node] of cluster.nodes.entries()) {
    const challenge = await asked(login, node);
    const answer = await answers(page, challenge.signrequest);
    const other = cluster.nodes[(number + 1) % cluster.nodes.length];
    assert.equal(await isIn(login, challenge, answer, other), true);
    assert.equal(await isIn(login, challenge, answer, node), false, "once");
  }

  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  const challenge = await asked(login, leader);
  await cluster.kill(leader);
  assert.equal(await isIn(login, challenge, await answers(page, challenge.signrequest), others[0]), true);
  await cluster.revive(leader);

  // The same key is not connected twice.
  await connect(visit, login);
  await admin.reads("has a passkey for this person already");

  // Passkeys are for a domain, and this page is not in it.
  await page.context().addCookies(cluster.cookies);
  await connect({ ...visit, address: balancer.address }, login);
  await admin.reads("does not belong to localhost");

  // Somebody has copied the key, and comes later than its owner.
  await page.goto(`${site}/manage/`);
  const [copy] = (await key("getCredentials")).credentials;
  await key("removeCredential", { credentialId: copy.credentialId });
  await key("addCredential", { credential: { ...copy, signCount: 1 } });
  // The server compares whole seconds, and the challenge has to be later than the last login.
  await new Promise((ends) => setTimeout(ends, 1100));
  const copied = await asked(login, leader);
  assert.equal(await isIn(login, copied, await answers(page, copied.signrequest), leader), false);
  assert.equal((await office.tokensOf(login)).find(({ "LinOtp.TokenSerialnumber": serial }) => serial === token["LinOtp.TokenSerialnumber"])["LinOtp.Isactive"], false);
  assert.deepEqual(complaints, []);
});

test("a passkey says whose it is", async () => {
  const { login } = office.hire();
  const visit = await signedIn();
  await connect(visit, login);
  await visit.admin.reads(/can log in/);
  const { detail } = await cluster.ask("/validate/initialize", { type: "passkey" });
  const { id, response } = await answers(visit.page, detail.passkey);
  const reply = await cluster.ask("/validate/check", { transaction_id: detail.transaction_id, credential_id: id, ...response }, cluster.nodes[1]);
  assert.equal(reply.result.value, true);
  assert.deepEqual([reply.detail.username, reply.detail.realm], [login, REALM]);
  assert.deepEqual(visit.complaints, []);
});
