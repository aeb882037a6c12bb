// An administrator's day: each task takes no more clicks than laid down here, with the mouse and with the keyboard alone, and
// most also without scripts. Each request of a task goes to another node.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, visitor } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { codeNow, fromBase32 } from "./harness/code.js";
import { Office, PIN, REALM } from "./harness/office.js";

/**
 * What is done, in how many clicks, and whether it has to work without scripts. `given` prepares it for somebody whom no other
 * task knows, `does` is what the administrator does, `then` looks at what came of it.
 */
const TASKS = [
  {
    name: "unlock somebody, and know why the token was locked",
    clicks: 2,
    plain: true,
    given: (login, serial) => office.equip("totp", serial, login).then(() => office.lock(login)),
    async does(admin, login) {
      await admin.searches(login);
      await admin.reads(/too many wrong codes/);
      await admin.presses("Unlock");
      await admin.reads(/unlocked/);
    },
    then: async (login, serial) => assert.equal((await office.token(serial))["LinOtp.FailCount"], 0),
  },
  {
    name: "replace a lost phone",
    clicks: 3,
    plain: true,
    given: (login, serial) => office.equip("totp", serial, login),
    async does(admin, login) {
      await admin.searches(login);
      await admin.presses("Lost phone");
      await admin.presses("Replace");
      await admin.reads(/takes the place of the code/);
    },
    async then(login, serial) {
      const tokens = await office.tokensOf(login);
      const states = tokens.map((token) => [token["LinOtp.TokenSerialnumber"] === serial, token["LinOtp.Isactive"]]);
      assert.deepEqual(states.sort(), [[false, true], [true, false]]);
    },
  },
  {
    name: "new authenticator app with QR code, tried out",
    clicks: 3,
    plain: true,
    // Without scripts nothing sends the code but a click.
    clicksWithoutScripts: 4,
    async does(admin, login, _serial, hasScripts) {
      await admin.searches(login);
      await admin.presses("New token");
      await admin.presses("Show the code");
      const seed = fromBase32(await admin.scans());
      await admin.types(/Enter the code/, codeNow(seed));
      if (!hasScripts) await admin.presses("Finish");
      await admin.reads(/can log in/);
    },
    async then(login) {
      const [token, ...others] = await office.tokensOf(login);
      assert.deepEqual([token["LinOtp.Isactive"], others], [true, []]);
    },
  },
  {
    name: "hand out a hardware token from stock",
    clicks: 4,
    plain: true,
    given: (login, serial) => office.equip("hmac", serial),
    async does(admin, login, serial) {
      await admin.searches(login);
      await admin.presses("New token");
      await admin.presses("Hardware token");
      await admin.types("Serial", serial);
      await admin.presses("Assign");
      await admin.reads(/assigned/);
    },
    then: async (login, serial) => assert.equal((await office.token(serial))["User.username"], login),
  },
  {
    name: "set a PIN",
    clicks: 3,
    plain: true,
    given: (login, serial) => office.equip("pw", serial, login),
    async does(admin, login) {
      await admin.searches(login);
      await admin.presses("Set PIN");
      await admin.types("PIN", "2468");
      await admin.presses("Save");
      await admin.reads(/has a new PIN/);
    },
    async then(login, serial, seed) {
      const password = seed.toString("hex");
      assert.deepEqual([await office.logIn(login, PIN + password), await office.logIn(login, `2468${password}`)], [false, true]);
    },
  },
  {
    name: "block everything of somebody who left",
    clicks: 2,
    plain: true,
    given: (login, serial) => office.equip("totp", serial, login).then(() => office.equip("hmac", `${serial}B`, login)),
    async does(admin, login) {
      await admin.searches(login);
      await admin.presses("Block all");
      await admin.reads(/cannot log in/);
    },
    then: async (login) => assert.deepEqual((await office.tokensOf(login)).map((token) => token["LinOtp.Isactive"]), [false, false]),
  },
  {
    name: "import a token file",
    clicks: 3,
    plain: true,
    // Without scripts the preview takes a click, and the browser forgets the file over it.
    clicksWithoutScripts: 5,
    async does(admin, _login, serial, hasScripts) {
      const lines = [1, 2, 3].map((number) => `${serial}${number},3132333435363738393031323334353637383930,hotp,6`);
      const file = { name: "order.csv", mimeType: "text/csv", buffer: Buffer.from(lines.join("\n")) };
      await admin.presses("Import");
      await admin.chooses("Choose the file", file);
      if (!hasScripts) {
        await admin.presses("Show what is in it");
        await admin.chooses("Choose the file", file);
      }
      await admin.presses("Import these 3");
      await admin.reads("3 tokens imported");
    },
    then: async (_login, serial) => assert.equal((await office.token(`${serial}3`))["LinOtp.TokenSerialnumber"], `${serial}3`),
  },
  {
    name: "when did somebody log in last night?",
    clicks: 2,
    plain: true,
    given: (login, serial) => office.equip("pw", serial, login).then((seed) => office.logIn(login, PIN + seed.toString("hex"))),
    async does(admin, login, serial) {
      await admin.searches(login);
      await admin.presses("All events");
      await admin.reads(/^Logged in/);
      await admin.reads(serial);
    },
  },
  {
    name: "lay down a PIN rule and know whom it touches",
    clicks: 6,
    async does(admin, login, serial) {
      await admin.presses("Policies");
      await admin.presses("People type the password of the user store, then the code$");
      await admin.types("Name", serial);
      await admin.types("Users", login);
      await admin.types("Who", `${login}@${REALM}`);
      await admin.reads(`${login}@${REALM}: People type the password of the user store`);
      await admin.reads(/^Concerns /);
      await admin.presses("Save");
      await admin.reads(`${serial} saved`);
    },
    async then(login, serial) {
      const { [serial]: policy } = await cluster.call("/system/getPolicy", { name: serial });
      assert.deepEqual([policy.action, policy.user], ["otppin=1", login]);
    },
  },
  {
    name: "is the service healthy, may a node be stopped?",
    clicks: 0,
    async does(admin) {
      await admin.reads("3 nodes, 1 may fail");
    },
  },
];
const WAYS = {
  "with the mouse": {},
  "with the keyboard alone": { keysOnly: true },
  "without scripts": { javaScriptEnabled: false },
};

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open(TASKS.length * Object.keys(WAYS).length);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

// Each way has a window of its own, which goes from task to task.
describe("an administrator's day", { concurrency: true }, () => {
  for (const [way, { keysOnly, javaScriptEnabled = true }] of Object.entries(WAYS)) {
    describe(way, { concurrency: 1 }, () => {
      let balancer, page, complaints;
      before(async () => {
        balancer = await Balancer.start(cluster.nodes);
        ({ page, complaints } = await openPage(await visitor(browser, { cookies: cluster.cookies, javaScriptEnabled })));
      });
      after(() => balancer.stop());
      for (const task of TASKS.filter(({ plain }) => javaScriptEnabled || plain)) {
        test(task.name, async () => {
          const { login } = office.hire();
          const serial = `T${login.toUpperCase()}`;
          const given = await task.given?.(login, serial);
          await page.goto(`${balancer.address}/manage/`);
          complaints.length = 0;
          const admin = new Administrator(page, { keysOnly });
          await task.does(admin, login, serial, javaScriptEnabled);
          await task.then?.(login, serial, given);
          const { clicks, clicksWithoutScripts = clicks } = task;
          assert.ok(admin.clicks <= (javaScriptEnabled ? clicks : clicksWithoutScripts), `it took ${admin.clicks} clicks`);
          assert.deepEqual(complaints.splice(0), []);
        });
      }
    });
  }
});
