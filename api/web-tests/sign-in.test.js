// Checks the steps that administrators and applications share with the portal: enrollment on the way, and passkeys.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { after, afterEach, test } from "node:test";

import { openBrowser, openPage, plugInKey, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32, nextCode, seedOf } from "./harness/code.js";
import { startRealm } from "./harness/directory.js";
import { PIN, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { User } from "./harness/user.js";

const staff = Array.from({ length: 13 }, (_, number) => `user${number}`);

const client = createServer((_, reply) => reply.end("Welcome"));
await once(client.listen(0, "127.0.0.1"), "listening");
const callback = `http://127.0.0.1:${client.address().port}/callback`;

const cluster = await Cluster.start({ nodes: 1 });
const site = cluster.nodes[0].http.replace("127.0.0.1", "localhost");
const directory = await startRealm(cluster, { staff });
const allowSelfEnrollment = (enabled) => cluster.call("/system/setSelfEnrollment", { enabled, portal: true, url: site });
await allowSelfEnrollment(true);
await cluster.call("/system/setApplication", { name: "wiki", type: "oidc", realm: REALM, algorithm: "ES256", redirect_uris: callback });
// The Owner's first token would end the harness's session, so the tests sign in as a second one.
const OWNER = { login: "olga", password: "violet harbour lantern" };
await cluster.call("/admins/add", { username: OWNER.login, password: OWNER.password, role: "owner" });
const browser = await openBrowser(cluster);
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
after(async () => {
  await browser.close();
  client.close();
  directory.stop();
  await cluster.stop();
});

const WIKI = `/oidc/authorize?${new URLSearchParams({ client_id: "wiki", redirect_uri: callback, response_type: "code", scope: "openid" })}`;

class Visitor extends User {
  /** With a device, `check` inspects the page as that device shows it. */
  static async open({ device, ...options } = {}) {
    const { page, errors } = await openPage(await createContext(browser, { locale: device?.locale, hasTouch: device?.hasTouch, ...options }));
    if (device?.locale === "en") await page.addInitScript(axe);
    // Otherwise the virtual key would accept the autofill prompt before a button is pressed.
    await page.addInitScript(() => window.PublicKeyCredential && (PublicKeyCredential.isConditionalMediationAvailable = undefined));
    return Object.assign(new Visitor(page, site, options), { errors, device });
  }

  async enterPassword(path, login, password = `${login}-password`) {
    await this.page.goto(site + path);
    await this.fill(/^(Username|Benutzername)/, login);
    await this.fill(/^Passwor[dt]/, password);
    await this.press("(Sign in|Anmelden)$");
  }

  async check(name, text) {
    await this.expectText(text);
    await this.page.waitForLoadState();
    assert.deepEqual(await inspect(this.page, `sign-in-${name}`, this.device), [], name);
  }

  async expectCode() {
    await this.page.waitForURL(`${callback}?code=*`);
  }
}

for (const device of DEVICES) {
  test(`enrollment on the way passes accessibility and layout checks: ${device.widths}, ${device.locale}`, async () => {
    const user = await Visitor.open({ device });
    await user.enterPassword(WIKI, staff.pop());
    await user.check("methods", /Set up a sign-in method|Anmeldemethode einrichten/);
    await user.press("Authenticator");
    await user.check("scan", "Aegis");
    const seed = await user.page.locator("a[href^=otpauth]").getAttribute("href");
    await user.fill(/PIN/, PIN);
    await user.enterCode(codeNow(fromBase32(new URL(seed).searchParams.get("secret"))));
    await user.check("complete", /Get recovery codes|Notfallcodes erzeugen/);
    await user.press("(Continue to|Weiter zur)");
    await user.expectCode();
    assert.deepEqual(user.errors, []);
  });
}

test("enrollment on the way needs no scripts, and survives a wrong code", async () => {
  const user = await Visitor.open({ javaScriptEnabled: false });
  await user.enterPassword(WIKI, staff.pop());
  await user.press("Authenticator");
  const seed = fromBase32(await user.scanQrCode());
  await user.fill("Choose a PIN", PIN);
  await user.enterCode(codeNow(seed, 100));
  await user.expectText("Incorrect code");
  await user.enterCode(codeNow(seed));
  await user.press("Get recovery codes");
  await user.press("I have saved them");
  await user.press("Continue to the application");
  await user.expectCode();
});

test("a failed passkey prompt on the way leads back to the other methods", async () => {
  const user = await Visitor.open();
  await user.page.addInitScript(() => (navigator.credentials.create = () => Promise.reject(new DOMException("", "NotAllowedError"))));
  await user.enterPassword(WIKI, staff.pop());
  await user.press("Passkey");
  await user.press("Choose another method");
  await user.press("Authenticator");
  await user.expectText("Aegis");
});

test("without self-enrollment, the page points to the open invitation", async () => {
  await allowSelfEnrollment(false);
  for (const device of DEVICES) {
    const [user, login] = [await Visitor.open({ device }), staff.pop()];
    await cluster.call("/admin/invite", { user: login, realm: REALM, type: "totp", send: "false" });
    await user.enterPassword(WIKI, login);
    await user.check("invited", /invitation|Einladung/);
    assert.equal(await user.page.getByRole("button", { name: /Authenticator/ }).count(), 0);
  }
});

test("an Owner signs in with a passkey, which needs the password once", async () => {
  const [owner, { login, password }] = [await Visitor.open(), OWNER];
  const signOut = () => owner.page.context().clearCookies();
  await plugInKey(owner.page);
  await owner.page.goto((await cluster.call("/admin/invite", { user: login, realm: "linotp_admins", type: "fido2", send: "false" })).link);
  await owner.press("Get started");
  await owner.fill("Choose a PIN", PIN);
  await owner.press("Create passkey");
  await owner.expectText("You are all set");

  await signOut();
  await owner.page.goto(`${site}/manage/tokens`);
  await owner.press("Use my passkey");
  await owner.expectText("The first time, enter your username and password");
  await owner.enterPassword("/manage/tokens", login, password);
  await owner.expectText("Password accepted");
  await owner.page.waitForLoadState();
  await owner.press("Use my passkey");
  await owner.page.waitForURL(`${site}/manage/tokens`);

  await signOut();
  await owner.page.goto(`${site}/manage/audit`);
  await owner.press("Use my passkey");
  await owner.page.waitForURL(`${site}/manage/audit`);
  assert.deepEqual(owner.errors.filter((error) => !/status of 401/.test(error)), []);
});

test("the administrators' pages ask for the PIN that they need", async () => {
  const seed = seedOf("OWNER", 20);
  await cluster.call("/admin/init", { type: "totp", pin: PIN, otpkey: seed.toString("hex"), user: OWNER.login, realm: "linotp_admins" });
  for (const device of DEVICES) {
    const owner = await Visitor.open({ device });
    await owner.page.goto(`${site}/manage/audit`);
    await owner.check("admin", /Use my passkey|Passkey verwenden/);
    await owner.enterPassword("/manage/audit", OWNER.login, OWNER.password);
    await owner.check("admin-code", /PIN and code|PIN und Code/);
    await owner.fill(/^PIN/, PIN + nextCode(seed));
    await owner.page.keyboard.press("Enter");
    await owner.page.waitForURL(`${site}/manage/audit`);
  }
});

test("an administrator whose first step is no longer valid starts over", async () => {
  const owner = await Visitor.open();
  await owner.enterPassword("/manage/audit", OWNER.login, OWNER.password);
  await owner.expectText("PIN and code");
  await owner.page.locator("[name=proof]").evaluateAll((fields) => fields.forEach((field) => (field.value += "x")));
  await owner.fill(/^PIN/, `${PIN}000000`);
  await owner.page.keyboard.press("Enter");
  await owner.expectText("Your sign-in has expired");
});

test("autofill is not restarted while the browser's dialog has the focus", async () => {
  const { page } = await openPage(await createContext(browser, { ages: true }));
  await page.clock.install();
  await page.addInitScript(() => {
    window.requests = [];
    PublicKeyCredential.isConditionalMediationAvailable = async () => true;
    navigator.credentials.get = (options) => new Promise(() => window.requests.push(options));
    document.hasFocus = () => false;
  });
  await page.goto(site + WIKI);
  await page.waitForFunction(() => window.requests.length === 1);
  const first = await page.locator("[name=transaction]").inputValue();
  await page.clock.fastForward("01:00");
  await page.waitForFunction((old) => document.querySelector("[name=transaction]").value !== old, first);
  assert.deepEqual(await page.evaluate(() => window.requests.map(({ signal }) => signal.aborted)), [false]);
  await page.evaluate(() => {
    document.hasFocus = () => true;
    dispatchEvent(new Event("focus"));
  });
  await page.waitForFunction(() => window.requests.length === 2);
});
