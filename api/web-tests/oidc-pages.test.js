// Checks how the OpenID Connect pages look, and how they cope with tabs, pop-ups and the back button.

import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { after, afterEach, test } from "node:test";

import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow } from "./harness/code.js";
import { startRealm } from "./harness/directory.js";
import { Fixtures, REALM } from "./harness/fixtures.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { pairPhone } from "./harness/phone.js";
import { User } from "./harness/user.js";

const staff = Array.from({ length: 9 }, (_, number) => `user${number}`);

// The callback redirects to yet another origin, as a proxy for several applications does.
const client = createServer(({ url, headers }, reply) => {
  if (url.startsWith("/callback")) reply.writeHead(302, { Location: site.replace("127.0.0.1", "localhost") + url.replace("callback", "home") });
  reply.end(`Referer: ${headers.referer ?? "none"}`);
});
await once(client.listen(0, "127.0.0.1"), "listening");
const site = `http://127.0.0.1:${client.address().port}`;

const cluster = await Cluster.start({ nodes: 1 });
const [node] = cluster.nodes;
const issuer = node.http.replace("127.0.0.1", "localhost");
const fixtures = new Fixtures(cluster);
const directory = await startRealm(cluster, { staff, finance: ["newcomer"] });
await cluster.call("/system/setConfig", { "selfservice.url": issuer, site_name: "Example Corp" });
await fixtures.setPolicy("portal", "selfservice", 'enrollPUSH, activate_PushToken, helpdesk_text="Tel. 4711"');
await fixtures.setPolicy("passkeys", "enrollment", "fido2_rp_id=localhost, push_app=privacyidea");
await fixtures.setPolicy("phones", "authentication", `pushtoken_pairing_callback_url=${node.http}/ttype/push`);
for (const application of [{ name: "wiki" }, { name: "payroll", groups: "finance", methods: "totp,fido2" }]) {
  await cluster.call("/system/setApplication", { type: "oidc", realm: REALM, algorithm: "ES256", redirect_uris: `${site}/callback`, ...application });
}
const browser = await openBrowser(cluster);
afterEach(() => Promise.all(browser.contexts().map((context) => context.close())));
after(async () => {
  await browser.close();
  client.close();
  directory.stop();
  await cluster.stop();
});

const authorizeUrl = (fields) => `${issuer}/oidc/authorize?${new URLSearchParams({
  client_id: "wiki", redirect_uri: `${site}/callback`, response_type: "code", scope: "openid", state: "first", ...fields,
})}`;

class Tab extends User {
  static async open(context, options) {
    const { page, errors } = await openPage(context ?? (await createContext(browser, options)));
    return Object.assign(new Tab(page, issuer, options), { errors });
  }

  async enterPassword(login) {
    await this.fill(/^(Username|Benutzername)/, login);
    await this.fill(/^Passwor[dt]/, `${login}-password`);
    await this.press("(Sign in|Anmelden)$");
    await this.page.waitForURL(/\/oidc\/confirm/);
  }

  async begin(login, fields) {
    await this.page.goto(authorizeUrl(fields));
    await this.enterPassword(login);
  }

  async expectCode(state = "first") {
    await this.page.waitForURL(/\/home/);
    const fields = new URL(this.page.url()).searchParams;
    assert.deepEqual([fields.has("code"), fields.get("state"), await this.page.innerText("body")], [true, state, "Referer: none"]);
  }

  /** Submits a form from the client's site. */
  async postFromClient(address) {
    const { origin, pathname, searchParams } = new URL(address);
    const inputs = [...searchParams].map(([name, value]) => `<input name="${name}" value="${value}">`);
    await this.page.goto(site);
    await this.page.setContent(`<form method="post" action="${origin}${pathname}">${inputs.join("")}<button>Send</button></form>`);
    await this.press("Send");
  }
}

async function enrolledUser() {
  const login = staff.pop();
  return { login, seed: await fixtures.enroll("totp", `T${login}`, login) };
}

// The portal's tests cover the shared layout on the other devices.
for (const device of [DEVICES[0], DEVICES.at(-1)]) {
  test(`the pages pass accessibility and layout checks in ${device.locale}`, async () => {
    const [{ locale, hasTouch }, { login, seed }] = [device, await enrolledUser()];
    const tab = await Tab.open(null, { locale, hasTouch });
    if (locale === "en") await tab.page.addInitScript(axe);
    const check = async (name, text) => {
      await tab.expectText(text);
      await tab.page.waitForLoadState();
      assert.deepEqual(await inspect(tab.page, `oidc-${name}`, device), [], name);
    };
    await tab.page.goto(authorizeUrl({ redirect_uri: `${site}/other` }));
    await check("invalid", /redirect.URI/i);
    await tab.page.goto(authorizeUrl());
    await check("login", /Sign in to wiki|Bei wiki anmelden/);
    await tab.enterPassword(login);
    await tab.press("(I can’t use|Ich habe nichts)");
    await check("confirm", "Tel. 4711");
    await tab.enterCode(codeNow(seed));
    await tab.expectCode();
    await tab.page.goBack();
    await check("back", /no longer open|nicht mehr offen/);
    await tab.page.goto(authorizeUrl({ client_id: "payroll" }));
    await check("no-access", /no access to payroll|keinen Zugriff auf payroll/);
    await tab.press("(Use another|Anderes Konto)");
    await tab.enterPassword("newcomer");
    await check("no-method", /You need a sign-in method|Sie brauchen eine/);
    await tab.page.goto(`${issuer}/oidc/logout`);
    await check("logout", "newcomer");
    await tab.press("(Sign out|Abmelden)");
    await check("signed-out", /You are signed out|Sie sind abgemeldet/);
    assert.deepEqual(tab.errors.filter((error) => !/status of 40[03]/.test(error)), []);
  });
}

test("a user whose token is locked learns how long to wait", async () => {
  const [{ login }, tab] = [await enrolledUser(), await Tab.open()];
  await fixtures.setPolicy("locks", "authentication", "lock_ends=15m", login);
  await fixtures.lock(login);
  await tab.begin(login);
  await tab.expectText(/use it again in 1\d min/);
});

test("two tabs each return with their own state", async () => {
  const [{ login, seed }, first] = [await enrolledUser(), await Tab.open()];
  const second = await Tab.open(first.page.context());
  await first.begin(login);
  await second.begin(login, { state: "second" });
  await second.enterCode(codeNow(seed));
  await second.expectCode("second");
  await first.enterCode(codeNow(seed));
  await first.expectCode();
});

test("a code that has submitted itself is not sent again", async () => {
  const [{ login, seed }, tab] = [await enrolledUser(), await Tab.open()];
  await tab.begin(login);
  const blocked = await tab.page.getByLabel(/^Code/).evaluate((field, code) => {
    const seen = [];
    window.addEventListener("submit", (event) => seen.push(event.defaultPrevented));
    field.value = code;
    field.dispatchEvent(new Event("input", { bubbles: true }));
    field.form.querySelector("button").click();
    return seen;
  }, codeNow(seed));
  assert.deepEqual(blocked, [false, true]);
  await tab.expectCode();
});

test("a pop-up keeps its opener, and another site can post requests but no password", async () => {
  const [{ login, seed }, tab] = [await enrolledUser(), await Tab.open()];
  await tab.postFromClient(authorizeUrl({ username: login, password: `${login}-password` }).replace("authorize", "login"));
  await tab.expectText("Cross-site form submissions are not allowed");
  await tab.page.goto(site);
  const [page] = await Promise.all([tab.page.waitForEvent("popup"), tab.page.evaluate((url) => void window.open(url), authorizeUrl())]);
  const popUp = new Tab(page, issuer);
  await popUp.enterPassword(login);
  await popUp.enterCode(codeNow(seed));
  await popUp.expectCode();
  assert.ok(await page.evaluate(() => Boolean(window.opener)));
  await tab.postFromClient(`${issuer}/oidc/logout?do=leave`);
  await tab.expectText("Do you want to sign out?");
  await tab.postFromClient(authorizeUrl());
  await tab.expectCode();
});

test("push, languages and a restart without scripts work while the portal is disabled", async () => {
  const [owner, { login, seed }, tab] = [staff.pop(), await enrolledUser(), await Tab.open()];
  const letter = async () => (await tab.page.getByText(/^Tap \w$/).innerText()).at(-1);
  await tab.signIn(owner, `${owner}-password`);
  await tab.press("Push notification");
  const phone = await pairPhone(await tab.page.getByRole("link", { name: "Open the app", includeHidden: true }).getAttribute("href"));
  await phone.press(await letter());
  await tab.expectText("Setup complete");
  await cluster.kill(node);
  const settings = readFileSync(node.config, "utf8").replace(/^disabled_controllers.*/m, "");
  writeFileSync(node.config, settings.replace("[http]", '[http]\ndrain_seconds = 0\ndisabled_controllers = ["selfservice", "userservice", "manage"]'));
  await cluster.restart(node);

  await tab.begin(owner);
  await tab.press("Confirm on my phone");
  await letter();
  await phone.decline();
  await tab.expectText("The request was declined");
  await tab.press("Confirm on my phone");
  await phone.press(await letter());
  await tab.expectCode();
  assert.deepEqual(tab.errors, []);

  const plain = await Tab.open(null, { javaScriptEnabled: false });
  await plain.begin("newcomer");
  assert.doesNotMatch(await plain.page.content(), /\/selfservice/);
  await plain.begin(login);
  await plain.page.context().clearCookies();
  await plain.enterCode(codeNow(seed));
  await plain.expectText("Your sign-in has expired");
  await plain.enterPassword(login);
  await plain.press("Deutsch");
  await plain.expectText("Das Passwort stimmt");
  await plain.enterCode(codeNow(seed));
  await plain.expectCode();
});
