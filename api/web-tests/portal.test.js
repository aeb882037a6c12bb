// A user's day in the portal, with the clicks counted. Each request goes to another node.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { after, before, describe, test } from "node:test";

import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, plugInKey, visitor } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster, PATIENCE } from "./harness/cluster.js";
import { codeNow } from "./harness/code.js";
import { openMailbox } from "./harness/mailbox.js";
import { Office, PASSWORD, PIN, REALM } from "./harness/office.js";
import { pairPhone } from "./harness/phone.js";
import { RIGHTS, User } from "./harness/user.js";

const LINK = /http:\S+\/selfservice\/link\S+/;
const SENT_CODE = /^\d{6}\s*$/m;

/** One column of somebody's tokens. */
const column = async (login, name) => (await office.tokensOf(login)).map((token) => token[`LinOtp.${name}`]).sort();

/** Asserts that somebody has one token, and that it has this seed. */
async function hasOnly(login, seed, pin = PIN) {
  assert.deepEqual(await column(login, "Isactive"), [true]);
  assert.equal(await office.logIn(login, pin + codeNow(seed, 1)), true);
}

async function addsPasskey(user, midway) {
  await user.presses("Add another");
  await midway?.();
  await user.presses("Passkey");
  await user.reads("It is set up");
}

async function followsLink(user, link, midway) {
  await user.page.context().clearCookies();
  await user.page.goto(link);
  await user.presses("Begin");
  const seed = await user.setsUpPhone(midway);
  await user.reads("You are all set");
  await user.page.goto(link);
  await user.reads("This link does not work any more");
  return seed;
}

/**
 * A task begins at home, signed in with a phone, unless the user `isNew`. It may take so many `clicks`, and `plain` ones
 * without scripts. `midway` is the moment at which the leader can die.
 */
const TASKS = [
  {
    name: "the first phone", clicks: 0, plain: 1, isNew: true,
    async does(user, { login, midway }) {
      await user.signsIn(login);
      await user.types("Choose a PIN", PIN);
      const seed = await user.setsUpPhone(midway);
      await user.reads("It is set up");
      await hasOnly(login, seed);
    },
  },
  {
    name: "signing in with a code", clicks: 0, plain: 1,
    async does(user, { login, seed, midway }) {
      await user.signsIn(login);
      await user.reads("Password accepted");
      await midway();
      const code = codeNow(seed, 1);
      await user.enters(code);
      await user.reads("Your ways to log in");
      assert.equal(await office.logIn(login, PIN + code), false, "the code is used up");
    },
  },
  {
    name: "signing in with a passkey", clicks: 1,
    async does(user, { login, midway, key }) {
      await addsPasskey(user);
      // It would sign the user in by itself, before the password is typed.
      await key("setAutomaticPresenceSimulation", { enabled: false });
      await user.signsIn(login);
      await user.reads("Password accepted");
      await key("setAutomaticPresenceSimulation", { enabled: true });
      await midway();
      await user.presses("Use my passkey");
      await user.reads("You are well protected");
    },
  },
  {
    name: "a lost phone", clicks: 2, plain: 2,
    async does(user, { login, seed, midway }) {
      await user.presses("I lost my phone");
      await midway();
      await user.presses("Block it");
      await user.reads("It is blocked");
      assert.equal(await office.logIn(login, PIN + codeNow(seed, 1)), false);
      await mailbox.finds(login, /A way to log in was blocked/);
      assert.equal(mailbox.of(login).length, 1);
    },
  },
  {
    name: "a new phone", clicks: 1, plain: 2,
    async does(user, { login, midway }) {
      await user.presses("I have a new phone");
      const seed = await user.setsUpPhone(midway);
      await user.reads("It is set up");
      await hasOnly(login, seed);
    },
  },
  {
    name: "adding a passkey", clicks: 2,
    async does(user, { login, midway }) {
      await addsPasskey(user, midway);
      assert.deepEqual(await column(login, "Isactive"), [true, true]);
    },
  },
  {
    name: "does it work?", clicks: 1, plain: 2,
    async does(user, { seed, midway }) {
      await user.presses("Try it");
      await midway();
      await user.enters(codeNow(seed, 1));
      await user.reads("That was right");
    },
  },
  {
    name: "codes are refused", clicks: 1, plain: 2,
    async does(user, { login, seed, midway }) {
      await user.presses("My codes are refused");
      await midway();
      const [first, second, third] = [40, 41, 42].map((steps) => codeNow(seed, steps));
      assert.equal(await office.logIn(login, PIN + third), false);
      await user.types("The code it shows now", first);
      await user.enters(second, "The next code");
      await user.reads("in step again");
      assert.equal(await office.logIn(login, PIN + third), true);
    },
  },
  {
    name: "another PIN", clicks: 2, plain: 2,
    async does(user, { login, seed, midway }) {
      await user.presses("I want another PIN");
      await user.types("New PIN", "90210");
      await user.types("Once more", "90210");
      await midway();
      await user.presses("Save");
      await user.reads("Your new PIN counts");
      await hasOnly(login, seed, "90210");
    },
  },
  {
    name: "another name", clicks: 3, plain: 3,
    async does(user, { login, midway }) {
      await user.presses("More for");
      await user.types("Name", "<b>Büro");
      await midway();
      await user.presses("Save");
      await user.reads("<b>Büro");
      assert.deepEqual(await column(login, "TokenDesc"), ["<b>Büro"]);
    },
  },
  {
    name: "was that me?", clicks: 1, plain: 1,
    async does(user, { login, midway }) {
      await midway();
      await office.logIn(login, `${PIN}000000`);
      await user.presses("Was that me");
      await user.reads("Wrong code");
    },
  },
];

/** Done once, while the leader dies. */
const RARER_TASKS = [
  {
    name: "a passkey alone",
    async does(user, { midway }) {
      await addsPasskey(user);
      // The key of the tests would take the offer in the login field before anybody can press a button.
      await user.page.addInitScript(() => (PublicKeyCredential.isConditionalMediationAvailable = undefined));
      await user.presses("Sign out");
      await user.reads("You are signed out");
      await midway();
      await user.presses("Use my passkey");
      await user.reads("You are well protected");
    },
  },
  {
    name: "recovery codes",
    async does(user, { login, midway }) {
      await user.presses("Add another");
      await user.presses("Recovery codes");
      await midway();
      await user.presses("Show my codes");
      await user.reads("shown only now");
      const codes = await user.page.getByRole("listitem").allInnerTexts();
      assert.equal(new Set(codes).size, 10);
      await user.signsIn(login);
      await user.presses("Use a recovery code");
      await user.enters(codes[3], /Recovery codes/);
      await user.reads("9 left");
    },
  },
  {
    name: "a phone that asks",
    async does(user, { login, midway }) {
      const letter = async () => (await user.page.getByText(/^Press \w$/).innerText()).at(-1);
      await user.presses("Add another");
      await user.presses("Phone that asks");
      const code = await user.page.getByRole("link", { name: "Open the app", includeHidden: true }).getAttribute("href");
      await midway();
      const phone = await pairPhone(code);
      await phone.presses(await letter());
      await user.reads("It is set up");
      await user.signsIn(login);
      await user.presses("Confirm on my phone");
      await letter();
      await phone.declines();
      await user.reads("The request was declined");
      await user.presses("Confirm on my phone");
      await phone.presses(await letter());
      await user.reads("You are well protected");
    },
  },
  {
    name: "codes by e-mail",
    async does(user, { login, midway }) {
      await user.presses("Add another");
      await user.presses("E-mail");
      await user.presses("Set it up");
      await user.reads("Finish setting up");
      await midway();
      await user.enters((await mailbox.finds(login, SENT_CODE)).trim());
      await user.reads("It is set up");
      await user.signsIn(login);
      await user.presses("Send a code to n•••@example.com");
      await user.enters((await mailbox.finds(login, SENT_CODE, 1)).trim(), /E-mail/);
      await user.reads("You are well protected");
    },
  },
  {
    name: "the password alone leads to no seed", isNew: true,
    async does(user, { login, midway }) {
      await user.isSignedIn(login);
      const old = await office.equip("totp", "TOTP0000AAAA", login);
      await user.page.reload();
      await user.presses("I have a new phone");
      await user.reads("This change needs your second factor");
      await midway();
      await user.enters(codeNow(old));
      await user.reads("Set up your new phone");
      await user.enters("000000");
      await user.reads("That code was not right");
      const seed = await user.setsUpPhone();
      await user.reads("It is set up");
      await hasOnly(login, seed);
    },
  },
  {
    name: "a link from the helpdesk", isNew: true,
    async does(user, { login, midway }) {
      await user.page.context().addCookies(cluster.cookies);
      await user.page.goto(`${balancer.address}/manage/tokens/new?user=${login}@${REALM}`);
      await user.presses("PIN and description");
      await user.types("PIN", PIN);
      await user.presses("Send a link instead");
      await user.reads(`${login}@example.com`);
      await hasOnly(login, await followsLink(user, await mailbox.finds(login, LINK), midway));
    },
  },
  {
    name: "a link from the command line", isNew: true,
    async does(user, { login, midway }) {
      const env = { HOME: cluster.folder, TESSERA_URL: cluster.nodes[0].http, TESSERA_USER: ADMINISTRATOR.login, TESSERA_PASSWORD: ADMINISTRATOR.password };
      const command = ["token", "invite", login, "--pin", PIN, "--print", `--timeout=${PATIENCE / 1000}`];
      const said = execFileSync(process.env.TESSERA_BIN, command, { env, encoding: "utf8", stdio: "pipe" });
      await hasOnly(login, await followsLink(user, said.match(LINK)[0], midway));
    },
  },
  {
    name: "a link from the first login at a VPN", isNew: true,
    async does(user, { login, midway }) {
      await office.rule("first", "enrollment", "autoenrollment=totp, autoenrollment_link", login);
      assert.equal(await office.logIn(login, PASSWORD), false);
      await hasOnly(login, await followsLink(user, await mailbox.finds(login, LINK), midway), PASSWORD);
    },
  },
];

const WAYS = { "with the keyboard": { keysOnly: true }, "without scripts": { javaScriptEnabled: false } };

const cluster = await Cluster.start();
const office = new Office(cluster);
await office.open(60);
const balancer = await Balancer.start(cluster.nodes);
const mailbox = await openMailbox(cluster);
// Tasks wait half-way for all the others, so neither their second factor nor their challenge may expire meanwhile.
await office.rule("portal", "selfservice", `${RIGHTS}, mfa_login, mfa_passOnNoToken, fresh_factor=1h`);
await cluster.call("/system/setConfig", { DefaultChallengeValidityTime: 3600, EmailChallengeValidityTime: 3600 });
await office.rule("passkeys", "enrollment", "fido2_rp_id=localhost, push_app=privacyidea");
await office.rule("phones", "authentication", `pushtoken_pairing_callback_url=${balancer.address}/ttype/push`);
await cluster.call("/system/setConfig", { "selfservice.url": balancer.address });
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
  mailbox.stop();
});

async function openWindow(way = {}) {
  const { page, complaints } = await openPage(await visitor(browser, { javaScriptEnabled: way.javaScriptEnabled }));
  return { user: new User(page, balancer.address, way), complaints, key: await plugInKey(page) };
}

async function perform(task, { user, complaints, key }, midway = () => {}) {
  const { login } = office.hire();
  await key("clearCredentials");
  let seed;
  if (!task.isNew) {
    seed = await office.equip("totp", `TOTP00000${login.slice(3)}`, login);
    await user.isSignedIn(login, codeNow(seed));
  }
  user.clicks = 0;
  await task.does(user, { login, seed, midway, key });
  assert.ok(user.clicks <= ((user.hasScripts ? task.clicks : task.plain) ?? Infinity), `it took ${user.clicks} clicks`);
  assert.deepEqual(complaints.splice(0), []);
}

describe("a user's day", { concurrency: true }, () => {
  for (const [name, way] of Object.entries(WAYS)) {
    describe(name, { concurrency: 1 }, () => {
      let window;
      before(async () => (window = await openWindow(way)));
      after(() => window.user.page.context().close());
      for (const task of TASKS.filter(({ plain }) => way.javaScriptEnabled !== false || plain)) test(task.name, () => perform(task, window));
    });
  }
});

// One after the other they go half the way and wait. Then the leader is killed, and they go on, a few at a time: the first ones
// while there is no leader.
describe("with the mouse, while the leader dies", { concurrency: 4 }, () => {
  const halted = new Map();
  before(async () => {
    for (const task of [...RARER_TASKS, ...TASKS].reverse()) {
      const window = await openWindow();
      await new Promise((arrives) => {
        const flow = { goesOn: () => {} };
        const midway = async () => {
          await window.user.page.waitForLoadState();
          await new Promise((goesOn) => arrives((flow.goesOn = goesOn)));
        };
        flow.ends = perform(task, window, midway).finally(() => window.user.page.context().close());
        flow.ends.catch(arrives);
        halted.set(task, flow);
      });
    }
    const leader = await cluster.leader();
    await cluster.kill(leader);
    // The calls of the test itself go to the first node.
    cluster.nodes = cluster.nodes.filter((node) => node !== leader);
  });
  for (const task of [...RARER_TASKS, ...TASKS]) {
    test(task.name, () => {
      halted.get(task).goesOn();
      return halted.get(task).ends;
    });
  }
});
