// Checks every portal page at three widths, light and dark, in both languages. Many pages are form responses, so the
// test navigates to them as a user would.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { nextCode } from "./harness/code.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { ANY_SIZE } from "./harness/size.js";
import { RIGHTS, User } from "./harness/user.js";

const USERS = ["alice", "bob", "carla", "david"];

const cluster = await Cluster.start(ANY_SIZE);
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
// Inspecting pages is slow, and neither the second factor nor a challenge may expire in the meantime.
await cluster.call("/system/setConfig", { DefaultChallengeValidityTime: 3600 });
await fixtures.setPolicy("fresh", "selfservice", "fresh_factor=1h");
await fixtures.setPolicy("portal", "selfservice", `${RIGHTS}, mfa_login, helpdesk_text="Tel. 4711", imprint_url=https://example.com/imprint`);
await fixtures.setPolicy("passkeys", "enrollment", "fido2_rp_id=localhost");
await cluster.call("/system/setConfig", { "selfservice.url": cluster.nodes[0].http });
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

async function walk(user, login, number, checkPage) {
  const serial = `TOTP0001A3F${number}`;
  const seed = await fixtures.enroll("totp", serial, login, "iPhone");
  await fixtures.enroll("totp", `TOTP0002B7C${number}`, login, "Tablet");
  await fixtures.enroll("email", `EMAL0003D20${number}`, login);
  const openAndCheck = async (name, path = `/selfservice/${name}`) => {
    const reply = await user.page.goto(user.site + path);
    assert.deepEqual([reply.status(), user.page.url()], [200, user.site + path]);
    await checkPage(name);
  };
  const waitAndCheck = async (name, text) => {
    await user.expectText(text);
    await user.page.waitForLoadState();
    await checkPage(name);
  };

  await user.signIn(login, "wrong");
  await waitAndCheck("login", /Sign-in failed|Anmeldung ist fehlgeschlagen/);
  await user.signIn(login);
  await waitAndCheck("confirm", /Password accepted|Passwort stimmt/);
  await user.enterCode(nextCode(seed));
  await waitAndCheck("home", "Tablet");
  for (const name of ["lost", "moved", "refused", "pin", "history", "help", "ready"]) await openAndCheck(name);
  await openAndCheck("token", `/selfservice/tokens/${serial}`);
  await openAndCheck("delete", `/selfservice/tokens/${serial}?ask=delete`);
  await openAndCheck("try", `/selfservice/try/${serial}`);
  await openAndCheck("stock", "/selfservice/new/stock");
  await openAndCheck("new");
  await user.press("Authenticator");
  await waitAndCheck("scan", "Aegis");
  await user.page.goto(`${user.site}/selfservice/new/tan`);
  await user.press("(Show my codes|Codes anzeigen)");
  await waitAndCheck("codes", /not be shown again|nur jetzt/);
  const signedIn = await user.page.context().cookies();
  const { pathname, search } = new URL((await cluster.call("/admin/invite", { user: login, realm: REALM, type: "fido2", send: "false" })).link);
  await openAndCheck("link", pathname + search);
  await user.press("(Get started|Beginnen)");
  await waitAndCheck("passkey", /Create passkey|Passkey anlegen/);
  await user.page.goto(`${user.site}/auth/index3`);
  await user.fill(/Username|Benutzername/, login);
  await user.fill("PIN", PIN);
  await user.fill("Code", nextCode(seed));
  await user.press("(Check|Prüfen)");
  await waitAndCheck("auth", /Login successful|Anmeldung erfolgreich/);
  await user.page.context().addCookies(signedIn);
  await user.page.goto(`${user.site}/selfservice/lost`);
  await user.press("(Disable the selected|Auswahl)");
  await waitAndCheck("blocked", /Still enabled|Weiterhin aktiv/);
}

describe("portal pages pass accessibility and layout checks", { concurrency: DEVICES.length }, () => {
  for (const [number, device] of DEVICES.entries()) {
    test(`${device.widths.join(" and ")} pixels wide, ${device.locale}`, async () => {
      const { locale, height, hasTouch, widths } = device;
      const context = await createContext(browser, { locale, hasTouch, viewport: { width: widths[0], height } });
      if (locale === "en") await context.addInitScript(axe);
      const { page, errors } = await openPage(context);
      await walk(new User(page, cluster.nodes[number % cluster.nodes.length].http), USERS[number], number, async (name) => {
        errors.push(...(await inspect(page, `portal-${name}`, device)).map((issue) => `${name}: ${issue}`));
      });
      assert.deepEqual(errors, []);
    });
  }
});

test("the first visit takes at most 4 requests and 40 KB, with no layout shift", async () => {
  const { page } = await openPage(await createContext(browser));
  // Throttle the CPU so that the browser paints before it has parsed the whole page.
  await (await page.context().newCDPSession(page)).send("Emulation.setCPUThrottlingRate", { rate: 20 });
  await page.goto(`${cluster.nodes[0].http}/selfservice/login`, { waitUntil: "networkidle" });
  const { sizes, shifts } = await page.evaluate(() => {
    const observer = new PerformanceObserver(() => {});
    observer.observe({ type: "layout-shift", buffered: true });
    const fetched = ["navigation", "resource"].flatMap((type) => performance.getEntriesByType(type));
    return { sizes: fetched.map((entry) => entry.transferSize), shifts: observer.takeRecords().length };
  });
  assert.ok(sizes.length <= 4 && sizes.reduce((sum, size) => sum + size) <= 40_000, String(sizes));
  assert.equal(shifts, 0);
});
