// Checks that common administrator tasks stay within their click budgets, by mouse, by keyboard and, for most tasks,
// without scripts. Requests rotate across the nodes.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32 } from "./harness/code.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { IS_FULL_SIZE } from "./harness/size.js";

/**
 * Each task has a click budget. `given` sets up a fresh user, `run` performs the administrator's steps, and `then`
 * verifies the result.
 */
const TASKS = [
  {
    name: "see why a token is locked and unlock it",
    clicks: 2,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("totp", serial, login).then(() => fixtures.lock(login)),
    async run(admin, login) {
      await admin.search(login);
      await admin.expectText(/too many wrong codes/);
      await admin.press("Unlock");
      await admin.expectText(/unlocked/);
    },
    then: async (login, serial) => assert.equal((await fixtures.token(serial))["LinOtp.FailCount"], 0),
  },
  {
    name: "replace a lost phone",
    clicks: 3,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("totp", serial, login),
    async run(admin, login) {
      await admin.search(login);
      await admin.press("Lost phone");
      await admin.press("Confirm the loss");
      await admin.expectText(/This password replaces the code/);
    },
    async then(login, serial) {
      const tokens = await fixtures.tokensOf(login);
      const states = tokens.map((token) => [token["LinOtp.TokenSerialnumber"] === serial, token["LinOtp.Isactive"]]);
      assert.deepEqual(states.sort(), [[false, true], [true, false]]);
    },
  },
  {
    name: "enroll and verify an authenticator app by QR code",
    clicks: 3,
    worksWithoutScripts: true,
    // Without scripts, submitting the code takes an extra click.
    clicksWithoutScripts: 4,
    async run(admin, login, _serial, hasScripts) {
      await admin.search(login);
      await admin.press("New token");
      await admin.press("Show QR code");
      const seed = fromBase32(await admin.scanQrCode());
      await admin.fill(/Enter the code/, codeNow(seed));
      if (!hasScripts) await admin.press("Finish");
      await admin.expectText(/can log in/);
    },
    async then(login) {
      const [token, ...others] = await fixtures.tokensOf(login);
      assert.deepEqual([token["LinOtp.Isactive"], others], [true, []]);
    },
  },
  {
    name: "assign a hardware token",
    clicks: 4,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("hmac", serial),
    async run(admin, login, serial) {
      await admin.search(login);
      await admin.press("New token");
      await admin.press("Hardware token");
      await admin.fill("Serial", serial);
      await admin.press("Assign");
      await admin.expectText(/\bassigned/);
    },
    then: async (login, serial) => assert.equal((await fixtures.token(serial))["User.username"], login),
  },
  {
    name: "set a PIN",
    clicks: 3,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("pw", serial, login),
    async run(admin, login) {
      await admin.search(login);
      await admin.press("Set PIN");
      await admin.fill("PIN", "2468");
      await admin.press("Save");
      await admin.expectText(/has a new PIN/);
    },
    async then(login, serial, seed) {
      const password = seed.toString("hex");
      assert.deepEqual([await fixtures.logIn(login, PIN + password), await fixtures.logIn(login, `2468${password}`)], [false, true]);
    },
  },
  {
    name: "disable all tokens of a departed user",
    clicks: 3,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("totp", serial, login).then(() => fixtures.enroll("hmac", `${serial}B`, login)),
    async run(admin, login) {
      await admin.search(login);
      await admin.press("Disable all tokens");
      await admin.press("Disable$");
      await admin.expectText(/cannot log in/);
    },
    then: async (login) => assert.deepEqual((await fixtures.tokensOf(login)).map((token) => token["LinOtp.Isactive"]), [false, false]),
  },
  {
    name: "import a token file",
    clicks: 3,
    worksWithoutScripts: true,
    // Without scripts, the preview takes a click and the file must then be selected again.
    clicksWithoutScripts: 5,
    async run(admin, _login, serial, hasScripts) {
      const lines = [1, 2, 3].map((number) => `${serial}${number},3132333435363738393031323334353637383930,hotp,6`);
      const file = { name: "order.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) };
      await admin.press("Import");
      await admin.chooseFile("Choose the file", file);
      if (!hasScripts) {
        await admin.press("Preview$");
        await admin.chooseFile("Choose the file", file);
      }
      await admin.press("Import these 3");
      await admin.expectText("3 tokens imported");
    },
    then: async (_login, serial) => assert.equal((await fixtures.token(`${serial}3`))["LinOtp.TokenSerialnumber"], `${serial}3`),
  },
  {
    name: "look up a user's recent logins",
    clicks: 2,
    worksWithoutScripts: true,
    given: (login, serial) => fixtures.enroll("pw", serial, login).then((seed) => fixtures.logIn(login, PIN + seed.toString("hex"))),
    async run(admin, login, serial) {
      await admin.search(login);
      await admin.press("All events");
      await admin.expectText(/^Logged in/);
      await admin.expectText(serial);
    },
  },
  {
    name: "create a PIN policy and preview the affected users",
    clicks: 6,
    async run(admin, login, serial) {
      await admin.press("Policies");
      await admin.press("Users enter their password, then the code$");
      await admin.fill(/^Name$/, serial);
      await admin.fill("Users", login);
      await admin.fill(/^User$/, `${login}@${REALM}`);
      await admin.expectText(`${login}@${REALM}: Users enter their password`);
      await admin.expectText(/^Affects /);
      await admin.press("Save");
      await admin.expectText(`${serial} saved`);
    },
    async then(login, serial) {
      const { [serial]: policy } = await cluster.call("/system/getPolicy", { name: serial });
      assert.deepEqual([policy.action, policy.user], ["otppin=1", login]);
    },
  },
  {
    name: "check cluster health and fault tolerance",
    clicks: 0,
    async run(admin) {
      await admin.expectText("3 nodes, tolerates 1 failure");
    },
  },
];
const MODES = {
  "with the mouse": {},
  ...(IS_FULL_SIZE && { "with the keyboard alone": { keyboardOnly: true } }),
  "without scripts": { javaScriptEnabled: false },
};

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(TASKS.length * Object.keys(MODES).length);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

// Each input mode reuses one window for all tasks.
describe("common administrator tasks", { concurrency: true }, () => {
  for (const [mode, { keyboardOnly, javaScriptEnabled = true }] of Object.entries(MODES)) {
    describe(mode, { concurrency: 1 }, () => {
      let balancer, page, errors;
      before(async () => {
        balancer = await Balancer.start(cluster.nodes);
        ({ page, errors } = await openPage(await createContext(browser, { cookies: cluster.cookies, javaScriptEnabled })));
      });
      after(() => balancer.stop());
      for (const task of TASKS.filter(({ worksWithoutScripts }) => javaScriptEnabled || worksWithoutScripts)) {
        test(task.name, async () => {
          const { login } = fixtures.nextUser();
          const serial = `T${login.toUpperCase()}`;
          const given = await task.given?.(login, serial);
          await page.goto(`${balancer.address}/manage/`);
          errors.length = 0;
          const admin = new Administrator(page, { keyboardOnly });
          await task.run(admin, login, serial, javaScriptEnabled);
          await task.then?.(login, serial, given);
          const { clicks, clicksWithoutScripts = clicks } = task;
          assert.ok(admin.clicks <= (javaScriptEnabled ? clicks : clicksWithoutScripts), `it took ${admin.clicks} clicks`);
          assert.deepEqual(errors.splice(0), []);
        });
      }
    });
  }
});
