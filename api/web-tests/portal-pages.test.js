// Every page of the portal, at three widths, light and dark, in both languages. Many of them answer a form, so each window walks
// there as a user does.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow } from "./harness/code.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { Office, PIN, REALM } from "./harness/office.js";
import { RIGHTS, User } from "./harness/user.js";

const PEOPLE = ["alice", "bob", "carla", "david"];

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open();
// Inspecting a page takes long, so neither the second factor nor a challenge may expire meanwhile.
await cluster.call("/system/setConfig", { DefaultChallengeValidityTime: 3600 });
await office.rule("fresh", "selfservice", "fresh_factor=1h");
await office.rule("portal", "selfservice", `${RIGHTS}, mfa_login, helpdesk_text="Tel. 4711", imprint_url=https://example.com/imprint`);
await office.rule("passkeys", "enrollment", "fido2_rp_id=localhost");
await cluster.call("/system/setConfig", { "selfservice.url": cluster.nodes[0].http });
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

async function walk(user, login, number, looks) {
  const serial = `TOTP0001A3F${number}`;
  const seed = await office.equip("totp", serial, login, "iPhone");
  await office.equip("totp", `TOTP0002B7C${number}`, login, "Tablet");
  await office.equip("email", `EMAL0003D20${number}`, login);
  const opens = async (name, path = `/selfservice/${name}`) => {
    const reply = await user.page.goto(user.site + path);
    assert.deepEqual([reply.status(), user.page.url()], [200, user.site + path]);
    await looks(name);
  };
  const sees = async (name, words) => {
    await user.reads(words);
    await user.page.waitForLoadState();
    await looks(name);
  };

  await user.signsIn(login, "wrong");
  await sees("login", /not right|nicht richtig/);
  await user.signsIn(login);
  await sees("confirm", /Password accepted|Passwort stimmt/);
  await user.enters(codeNow(seed));
  await sees("home", "Tablet");
  for (const name of ["lost", "moved", "refused", "pin", "history", "help", "ready"]) await opens(name);
  await opens("way", `/selfservice/tokens/${serial}`);
  await opens("delete", `/selfservice/tokens/${serial}?ask=delete`);
  await opens("try", `/selfservice/try/${serial}`);
  await opens("stock", "/selfservice/new/stock");
  await opens("new");
  await user.presses("Authenticator");
  await sees("scan", "Aegis");
  await user.page.goto(`${user.site}/selfservice/new/tan`);
  await user.presses("(Show my codes|Codes anzeigen)");
  await sees("codes", /only now|nur jetzt/);
  const { pathname, search } = new URL((await cluster.call("/admin/invite", { user: login, realm: REALM, type: "fido2", send: "false" })).link);
  await opens("link", pathname + search);
  await user.presses("Begin");
  await sees("passkey", /Create the passkey|Passkey anlegen/);
  await user.page.goto(`${user.site}/auth/index3`);
  await user.types(/Login|Benutzername/, login);
  await user.types("PIN", PIN);
  await user.types("Code", codeNow(seed, 1));
  await user.presses("(Check|Prüfen)");
  await sees("auth", /was accepted|wurde angenommen/);
}

describe("pages of the portal without faults", { concurrency: DEVICES.length }, () => {
  for (const [number, device] of DEVICES.entries()) {
    test(`${device.widths.join(" and ")} pixels wide, ${device.locale}`, async () => {
      const { locale, height, hasTouch, widths } = device;
      const context = await visitor(browser, { locale, hasTouch, viewport: { width: widths[0], height } });
      if (locale === "en") await context.addInitScript(axe);
      const { page, complaints } = await openPage(context);
      await walk(new User(page, cluster.nodes[number % 3].http), PEOPLE[number], number, async (name) => {
        complaints.push(...(await inspect(page, `portal-${name}`, device)).map((fault) => `${name}: ${fault}`));
      });
      assert.deepEqual(complaints, []);
    });
  }
});

test("the first visit takes at most 4 requests and 40 KB, and nothing moves", async () => {
  const { page } = await openPage(await visitor(browser));
  // Only a slow device gets to paint before it has read the whole page.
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
