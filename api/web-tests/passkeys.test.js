// Tests passkey enrollment and login with a virtual security key.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, plugInKey, createContext } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { User } from "./harness/user.js";

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(4);
const balancer = await Balancer.start(cluster.nodes);
// Browsers allow passkeys over plain HTTP only on `localhost`.
const toLocalhost = (address) => address.replace("127.0.0.1", "localhost");
const site = toLocalhost(balancer.address);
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

/** Opens a page with a virtual security key and signs in as the administrator. */
async function signedIn() {
  const context = await createContext(browser);
  const { page, errors } = await openPage(context);
  const key = await plugInKey(page);
  const admin = new Administrator(page);
  await page.goto(`${site}/manage/`);
  await admin.fill("Username", ADMINISTRATOR.login);
  await admin.fill("Password", ADMINISTRATOR.password);
  await admin.press("Sign in");
  await admin.expectText("Audit log");
  return { page, errors, admin, key };
}

/** Enrolls a passkey for a user through the admin UI. */
async function enrollPasskey({ page, admin, address = site }, login) {
  await page.goto(`${address}/manage/users/${REALM}/${login}`);
  await admin.press("New token");
  await admin.press("Passkey or security key");
  await admin.press("PIN and description");
  await admin.fill("PIN", PIN);
  await admin.press("Enroll$");
  await admin.press("Register$");
}

/** Signs a challenge in the browser. */
const signChallenge = (page, options) =>
  page.evaluate(async (options) => {
    const publicKey = PublicKeyCredential.parseRequestOptionsFromJSON(options);
    return (await navigator.credentials.get({ publicKey })).toJSON();
  }, options);

const requestChallenge = async (login, node) => (await cluster.request("/validate/check", { user: login, realm: REALM, pass: PIN }, node)).detail;

const logIn = (login, { transactionid }, answer, node) =>
  cluster.call("/validate/check", { user: login, realm: REALM, transactionid, pass: JSON.stringify(answer) }, node);

/** Removes what iOS 16 lacks, and breaks the methods that fail on credentials from password-manager extensions. */
function removeJsonSupport() {
  if (!window.PublicKeyCredential) return;
  const fail = () => {
    throw new TypeError("Illegal invocation");
  };
  for (const name of ["parseCreationOptionsFromJSON", "parseRequestOptionsFromJSON", "isConditionalMediationAvailable"]) PublicKeyCredential[name] = undefined;
  Object.assign(PublicKeyCredential.prototype, { toJSON: fail, getClientExtensionResults: fail });
  AuthenticatorAttestationResponse.prototype.getTransports = fail;
}

for (const [verification, needsPin] of [["preferred", true], ["required", false]]) {
  test(`a passkey works without the browser's JSON methods when user verification is ${verification}`, async () => {
    const { login } = fixtures.nextUser();
    await fixtures.setPolicy("portal", "selfservice", "enrollFIDO2, setOTPPIN, mfa_login, mfa_passOnNoToken", login);
    await fixtures.setPolicy("verification", "authentication", `fido2_user_verification_requirement=${verification}`, login);
    const { page, errors } = await openPage(await createContext(browser));
    await page.addInitScript(removeJsonSupport);
    await plugInKey(page);
    const user = new User(page, cluster.nodes[0].http);
    await user.signIn(login);
    await user.press("Passkey");
    if (needsPin) {
      await user.fill("Choose a PIN", PIN);
      await page.keyboard.press("Enter");
    }
    await user.expectText("Setup complete");
    await user.signIn(login);
    await user.expectText("Password accepted");
    await user.press("Use my passkey");
    await page.waitForURL("**/selfservice/");
    assert.deepEqual(errors, []);
  });
}

test("a passkey enrolled on one node works on the others, even if the leader fails", async () => {
  const { login } = fixtures.nextUser();
  const session = await signedIn();
  const { page, errors, admin, key } = session;
  await enrollPasskey(session, login);
  await admin.expectText(/can log in/);
  const [token] = await fixtures.tokensOf(login);
  assert.deepEqual([token["LinOtp.TokenType"], token["LinOtp.Isactive"]], ["fido2", true]);

  for (const [number, node] of cluster.nodes.entries()) {
    const challenge = await requestChallenge(login, node);
    const answer = await signChallenge(page, challenge.signrequest);
    const other = cluster.nodes[(number + 1) % cluster.nodes.length];
    assert.equal(await logIn(login, challenge, answer, other), true);
    assert.equal(await logIn(login, challenge, answer, node), false, "a replay must be rejected");
  }

  const leader = await cluster.leader();
  const others = cluster.nodes.filter((node) => node !== leader);
  const challenge = await requestChallenge(login, leader);
  await balancer.killBetweenRequests(cluster, leader);
  assert.equal(await logIn(login, challenge, await signChallenge(page, challenge.signrequest), others[0]), true);
  await cluster.restart(leader);

  // The same key cannot be enrolled twice.
  await enrollPasskey(session, login);
  await admin.expectText("already has a passkey for this user");

  // Enrollment fails on a page outside the relying party's domain.
  await page.context().addCookies(cluster.cookies);
  await enrollPasskey({ ...session, address: balancer.address }, login);
  await admin.expectText("is not served from localhost");

  // Simulate a cloned key with a stale signature counter.
  await page.goto(`${site}/manage/`);
  const [copy] = (await key("getCredentials")).credentials;
  await key("removeCredential", { credentialId: copy.credentialId });
  await key("addCredential", { credential: { ...copy, signCount: 1 } });
  // The server compares whole seconds, and the challenge has to be later than the last login.
  await new Promise((resolve) => setTimeout(resolve, 1100));
  const copied = await requestChallenge(login, leader);
  assert.equal(await logIn(login, copied, await signChallenge(page, copied.signrequest), leader), false);
  assert.equal((await fixtures.tokensOf(login)).find(({ "LinOtp.TokenSerialnumber": serial }) => serial === token["LinOtp.TokenSerialnumber"])["LinOtp.Isactive"], false);
  assert.deepEqual(errors, []);
});

test("a passkey identifies its user", async () => {
  const { login } = fixtures.nextUser();
  const session = await signedIn();
  await enrollPasskey(session, login);
  await session.admin.expectText(/can log in/);
  const { detail } = await cluster.request("/validate/initialize", { type: "passkey" });
  const { id, response } = await signChallenge(session.page, detail.passkey);
  const reply = await cluster.request("/validate/check", { transaction_id: detail.transaction_id, credential_id: id, ...response }, cluster.nodes[1]);
  assert.equal(reply.result.value, true);
  assert.deepEqual([reply.detail.username, reply.detail.realm], [login, REALM]);
  assert.deepEqual(session.errors, []);
});
