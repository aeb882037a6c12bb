// Checks that a lost phone, a slow user, a lost connection and an outage each lead somewhere.

import assert from "node:assert/strict";
import { after, afterEach, test } from "node:test";

import { openBrowser, openPage, plugInKey, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32, nextCode } from "./harness/code.js";
import { startRealm } from "./harness/directory.js";
import { Fixtures, PASSWORD, PIN, REALM } from "./harness/fixtures.js";
import { DEVICES, inspect } from "./harness/inspection.js";
import { RIGHTS, User } from "./harness/user.js";

const cluster = await Cluster.start({ nodes: 1 });
const [node] = cluster.nodes;
const site = node.http.replace("127.0.0.1", "localhost");
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(20);
await fixtures.setPolicy("portal", "selfservice", `${RIGHTS}, mfa_login, fresh_factor=1h`);
await fixtures.setPolicy("passkeys", "enrollment", "fido2_rp_id=localhost");
await fixtures.setPolicy("locks", "authentication", "lock_ends=15m");
await cluster.call("/system/setConfig", { "selfservice.url": site, site_name: "Example Corp" });
const browser = await openBrowser(cluster);
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
after(async () => {
  await browser.close();
  await cluster.stop();
});

async function openDevice(options) {
  const { page, errors } = await openPage(await createContext(browser, options));
  // Otherwise a virtual key would accept the autofill prompt before a button is pressed.
  await page.addInitScript(() => window.PublicKeyCredential && (PublicKeyCredential.isConditionalMediationAvailable = undefined));
  return Object.assign(new User(page, site, options), { errors });
}

/** Signs in a new user. By default, the serial of their app looks like a hardware token's. */
async function signedIn(prefix = "iphone-") {
  const [user, { login }] = [await openDevice({ hasTouch: true }), fixtures.nextUser()];
  const seed = await fixtures.enroll("totp", prefix + login, login, "Work phone");
  await user.signInDirectly(login, nextCode(seed));
  return { user, login, seed };
}

const invite = async (login) => (await cluster.call("/admin/invite", { user: login, realm: REALM, type: "totp", pin: PIN, send: "false" })).link;

async function follow(link, user) {
  await user.page.goto(link);
  await user.press("Get started");
  await user.expectText("Set up your phone");
}

async function readCodes(user) {
  await user.expectText("will not be shown again");
  return (await user.page.locator(".codes li").allInnerTexts()).map((code) => code.replace(" ", ""));
}

async function addPasskey(user) {
  await user.press("Add another");
  await user.press("Passkey");
  await user.expectText("Setup complete");
}

const states = async (login) => (await fixtures.tokensOf(login)).map((token) => `${token["LinOtp.TokenType"].toLowerCase()} ${token["LinOtp.Isactive"]}`).sort();

test("a lost phone's methods all stop, and its replacement keeps the name", async () => {
  const { user, login } = await signedIn("TOTP");
  await fixtures.enroll("totp", `iphone-${login}`, login);
  await fixtures.enroll("email", `mail-${login}`, login);
  await plugInKey(user.page);
  await addPasskey(user);
  await user.press("I lost my phone");
  await user.press("Disable the selected");
  await user.expectText("Still enabled");
  assert.deepEqual(await states(login), ["email true", "fido2 false", "totp false", "totp false"]);
  await user.press("Your sign-in methods");
  await user.expectText("Replace your lost phone");
  await user.page.goBack();
  await user.expectText("Deleted once the replacement works: Work phone");
  await user.press("Set up a replacement");
  const seed = await user.setUpPhone();
  await user.expectText("Setup complete");
  assert.equal(await fixtures.logIn(login, PIN + nextCode(seed)), true);
  const names = (await fixtures.tokensOf(login)).filter((token) => token["LinOtp.Isactive"]).map((token) => token["LinOtp.TokenDesc"]);
  assert.ok(names.includes("Work phone"), String(names));
  await user.press("Recent activity");
  await user.expectText("Sign-in method replaced");
});

test("a passkey is replaced on the new phone, and never on the old one", async () => {
  const { user: old, login, seed } = await signedIn();
  await plugInKey(old.page);
  await addPasskey(old);
  await old.press("I have a new phone");
  for (const box of await old.page.getByRole("checkbox").all()) await box.setChecked((await box.getAttribute("aria-label")) === "Passkey");
  await old.press("Set up the new phone");
  const address = await old.page.locator("#hand-over").innerText();
  assert.deepEqual(await inspect(old.page, "portal-hand-over", DEVICES.at(-1)), []);
  await old.press("This is my new phone");
  await old.expectText("This device already has your passkey");

  const fresh = await openDevice();
  const key = await plugInKey(fresh.page);
  await key("setAutomaticPresenceSimulation", { enabled: false });
  await fresh.page.goto(address);
  await fresh.fill("Username", login);
  await fresh.fill("Password", PASSWORD);
  await fresh.press("Sign in$");
  await fresh.enterCode(nextCode(seed));
  await key("setAutomaticPresenceSimulation", { enabled: true });
  await fresh.press("This is my new phone");
  await fresh.expectText("Setup complete");
  assert.deepEqual([await states(login), (await key("getCredentials")).credentials.length], [["fido2 true", "totp true"], 1]);
  await fresh.press("Recent activity");
  await fresh.expectText("Password accepted");
});

test("a user who takes twenty minutes, and then loses the connection, can finish", async () => {
  const user = await openDevice();
  await user.page.clock.install();
  await follow(await invite(fixtures.nextUser().login), user);
  await user.page.waitForLoadState();
  await user.page.clock.fastForward("20:00");
  assert.equal(await user.page.getByAltText("QR code").isVisible(), false);
  await user.press("Show again");
  await user.page.getByAltText("QR code").waitFor();
  const seed = fromBase32(await user.scanQrCode());

  await user.page.route(/\/try\//, (route) => route.abort("connectionreset"), { times: 1 });
  await user.enterCode(codeNow(seed));
  await user.expectText("No answer arrived");
  await user.press("Finish");
  await user.expectText("You are all set");

  await user.page.context().setOffline(true);
  await user.press("Get recovery codes");
  await user.expectText("The server cannot be reached");
  await user.page.context().setOffline(false);
  await user.press("Get recovery codes");
  await readCodes(user);
  await user.page.waitForLoadState();
  await user.page.clock.fastForward("01:00:00");
  await user.expectText("removed for security");
  assert.equal(await user.page.locator(".codes").count(), 0);
  assert.deepEqual(user.errors.filter((error) => !error.includes("net::")), []);
});

test("an invitation says why it ends, and continues after the help page", async () => {
  const [first, second, link] = [await openDevice(), await openDevice(), await invite(fixtures.nextUser().login)];
  await follow(link, first);
  await follow(link, second);
  await first.setUpPhone();
  await first.expectText("was continued elsewhere");

  const seed = fromBase32(await second.scanQrCode());
  await second.page.goto(`${site}/selfservice/help`);
  await second.press("Back");
  await second.enterCode(codeNow(seed));
  await second.expectText("You are all set");
  // The node cannot tell an unknown session from one that has expired.
  const context = second.page.context();
  await context.addCookies((await context.cookies()).filter(({ httpOnly }) => httpOnly).map((cookie) => ({ ...cookie, value: "0".repeat(64) })));
  await second.press("Get recovery codes");
  await second.expectText("Sign in with your new method to get them");
});

test("an invitation can repeat its own recovery codes, but not replace others", async () => {
  const [user, { login }] = [await openDevice({ javaScriptEnabled: false }), fixtures.nextUser()];
  await follow(await invite(login), user);
  await user.setUpPhone();
  await user.press("Get recovery codes");
  const [unseen] = await readCodes(user);
  assert.equal(await user.page.getByRole("button", { name: "Deutsch" }).count(), 0);
  await user.press("I have saved them");
  await user.press("Get new recovery codes");
  const [code, ...others] = await readCodes(user);

  await follow(await invite(login), user);
  await user.setUpPhone();
  await user.expectText("You are all set");
  const form = { do: "begin", csrf_token: await user.page.locator("[name=csrf_token]").first().inputValue() };
  const cookie = (await user.page.context().cookies()).map(({ name, value }) => `${name}=${value}`).join("; ");
  const reply = await fetch(`${node.http}/selfservice/new/tan`, { method: "POST", body: new URLSearchParams(form), headers: { cookie }, redirect: "manual" });
  assert.match(reply.headers.get("location") ?? "", /^\/selfservice\/login/);

  await user.signIn(login);
  await user.press("Use a recovery code");
  await user.enterCode(unseen, /Recovery codes/);
  await user.expectText("Try another one from your list");
  await user.enterCode(code, /Recovery codes/);
  await user.expectText("9 left");
  for (const other of others) assert.equal(await fixtures.logIn(login, PIN + other), true);
  await user.page.reload();
  await user.expectText("Used up");
});

test("a double tap sends a form once", async () => {
  const { user } = await signedIn();
  await user.page.goto(`${site}/selfservice/new/tan`);
  const blocked = await user.page.getByRole("button", { name: "Show my codes" }).evaluate((button) => {
    const seen = [];
    window.addEventListener("submit", (event) => seen.push(event.defaultPrevented));
    for (let tap = 0; tap < 2; tap++) button.dispatchEvent(new MouseEvent("click"));
    return seen;
  });
  assert.deepEqual(blocked, [false, true]);
});

test("the second step says why it has nothing to offer", async () => {
  const [user, { login }] = [await openDevice(), fixtures.nextUser()];
  await user.signIn(login);
  await user.expectText("you also need a sign-in method");
  await fixtures.enroll("totp", `TOTP${login}`, login);
  await fixtures.lock(login);
  await user.signIn(login);
  await user.expectText(/use it again in 1\d min/);
});

test("the administrators' sign-in page leads to the portal", async () => {
  const user = await openDevice();
  await user.page.goto(site);
  await user.press("Not an administrator");
  await user.expectText("Set up and manage your sign-in methods");
});

test("the Cluster page says while it is stale", async () => {
  const admin = await openDevice({ cookies: cluster.cookies });
  await admin.page.goto(`${node.http}/manage/cluster`);
  await admin.page.route(/\/manage\/cluster/, (route) => route.abort("connectionrefused"));
  await admin.expectText("has not been updated since");
  await admin.page.unrouteAll();
  await admin.page.locator("#stale").waitFor({ state: "detached" });
});

// Comes last, because it replaces the realm's resolver.
test("a directory outage names the site and gives advice in the user's language", async () => {
  const directory = await startRealm(cluster, { staff: ["erika"] });
  const [user, link] = [await openDevice({ locale: "de" }), await invite("erika")];
  directory.stop();
  await cluster.kill(node);
  await cluster.restart(node);
  await user.page.goto(link);
  await user.expectText("Versuchen Sie es in einigen Minuten erneut");
  const text = await user.page.innerText("body");
  assert.ok(text.includes("Example Corp") && !/resolver|unavailable/.test(text), text);
  assert.equal(site + (await user.page.getByRole("link", { name: "Erneut versuchen" }).getAttribute("href")), link);
});
