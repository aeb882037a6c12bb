// Tests common portal tasks and their click budgets. Requests rotate across the nodes.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { execFileSync } from "node:child_process";
import { after, before, describe, test } from "node:test";

import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, plugInKey, createContext } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster, TIMEOUT_MS } from "./harness/cluster.js";
import { codeNow, nextCode } from "./harness/code.js";
import { startMailbox } from "./harness/mailbox.js";
import { Fixtures, PASSWORD, PIN, REALM } from "./harness/fixtures.js";
import { pairPhone } from "./harness/phone.js";
import { RIGHTS, User } from "./harness/user.js";

const LINK = /http:\S+\/selfservice\/link\S+/;
const SENT_CODE = /^\d{6}\s*$/m;

/** Returns one field of each of the user's tokens, sorted. */
const column = async (login, name) => (await fixtures.tokensOf(login)).map((token) => token[`LinOtp.${name}`]).sort();

/** Asserts that the user has exactly one token and that it has this seed. */
async function assertOnlyToken(login, seed, pin = PIN) {
  assert.deepEqual(await column(login, "Isactive"), [true]);
  assert.equal(await fixtures.logIn(login, pin + nextCode(seed)), true);
}

async function addPasskey(user, midway) {
  await user.press("Add another");
  await midway?.();
  await user.press("Passkey");
  await user.expectText("Setup complete");
}

async function followLink(user, link, midway) {
  await user.page.context().clearCookies();
  await user.page.goto(link);
  await user.press("Get started");
  const seed = await user.setUpPhone(midway);
  await user.expectText("You are all set");
  await user.page.goto(link);
  await user.expectText("This link is no longer valid");
  return seed;
}

/**
 * Unless `isNew` is set, a task starts on the home page, signed in with a TOTP token. `clicks` and
 * `clicksWithoutScripts` are its click budgets. `midway` marks the point at which the leader may be killed.
 */
const TASKS = [
  {
    name: "enrolling the first phone", clicks: 0, clicksWithoutScripts: 1, isNew: true,
    async run(user, { login, midway }) {
      await user.signIn(login);
      await user.fill("Choose a PIN", PIN);
      const seed = await user.setUpPhone(midway);
      await user.expectText("Setup complete");
      await assertOnlyToken(login, seed);
    },
  },
  {
    name: "signing in with a code", clicks: 0, clicksWithoutScripts: 1,
    async run(user, { login, seed, midway }) {
      await user.signIn(login);
      await user.expectText("Password accepted");
      await midway();
      const code = nextCode(seed);
      await user.enterCode(code);
      await user.expectText("You have one sign-in method");
      assert.equal(await fixtures.logIn(login, PIN + code), false, "the code must not be reusable");
    },
  },
  {
    name: "signing in with a passkey", clicks: 1,
    async run(user, { login, midway, key }) {
      await addPasskey(user);
      // Otherwise the key would sign the user in before the password is typed.
      await key("setAutomaticPresenceSimulation", { enabled: false });
      await user.signIn(login);
      await user.expectText("Password accepted");
      await key("setAutomaticPresenceSimulation", { enabled: true });
      await midway();
      await user.press("Use my passkey");
      await user.expectText("You are well protected");
    },
  },
  {
    name: "reporting a lost phone", clicks: 2, clicksWithoutScripts: 2,
    async run(user, { login, seed, midway }) {
      await user.press("I lost my phone");
      await midway();
      await user.press("Disable the selected");
      await user.expectText("No one can sign in with these methods");
      assert.equal(await fixtures.logIn(login, PIN + nextCode(seed)), false);
      await mailbox.waitForMatch(login, /A login method was blocked/);
      assert.equal(mailbox.messagesTo(login).filter((mail) => mail.includes("was blocked")).length, 1);
    },
  },
  {
    name: "moving to a new phone", clicks: 1, clicksWithoutScripts: 2,
    async run(user, { login, midway }) {
      await user.press("I have a new phone");
      const seed = await user.setUpPhone(midway);
      await user.expectText("Setup complete");
      await assertOnlyToken(login, seed);
    },
  },
  {
    name: "adding a passkey", clicks: 2,
    async run(user, { login, midway }) {
      await addPasskey(user, midway);
      assert.deepEqual(await column(login, "Isactive"), [true, true]);
    },
  },
  {
    name: "testing a token", clicks: 1, clicksWithoutScripts: 2,
    async run(user, { seed, midway }) {
      await user.press("Test:");
      await midway();
      await user.enterCode(nextCode(seed));
      await user.expectText("Test successful");
    },
  },
  {
    name: "resyncing a token", clicks: 1, clicksWithoutScripts: 2,
    async run(user, { login, seed, midway }) {
      await user.press("My codes don’t work");
      await midway();
      const [first, second, third] = [40, 41, 42].map((steps) => codeNow(seed, steps));
      assert.equal(await fixtures.logIn(login, PIN + third), false);
      await user.fill("Current code", first);
      await user.enterCode(second, "Next code");
      await user.expectText("back in sync");
      assert.equal(await fixtures.logIn(login, PIN + third), true);
    },
  },
  {
    name: "changing the PIN", clicks: 2, clicksWithoutScripts: 2,
    async run(user, { login, seed, midway }) {
      await user.press("Change my PIN");
      await user.fill("New PIN", "90210");
      await user.fill("Confirm PIN", "90210");
      await midway();
      await user.press("Save");
      await user.expectText("Your PIN has been changed");
      await assertOnlyToken(login, seed, "90210");
    },
  },
  {
    name: "renaming a token", clicks: 3, clicksWithoutScripts: 3,
    async run(user, { login, midway }) {
      await user.press("Manage");
      await user.fill("Name", "<b>Büro");
      await midway();
      await user.press("Save");
      await user.expectText("<b>Büro");
      assert.deepEqual(await column(login, "TokenDesc"), ["<b>Büro"]);
    },
  },
  {
    name: "reviewing the login history", clicks: 1, clicksWithoutScripts: 1,
    async run(user, { login, midway }) {
      await midway();
      await fixtures.logIn(login, `${PIN}000000`);
      await user.press("Recent activity");
      await user.expectText("Wrong code");
      await user.expectText("Sign-in method added by an administrator");
    },
  },
];

/** These tasks run only in the leader failure test. */
const RARER_TASKS = [
  {
    name: "passwordless sign-in with a passkey",
    async run(user, { midway }) {
      await addPasskey(user);
      // Otherwise the virtual key would accept the autofill prompt before the button is pressed.
      await user.page.addInitScript(() => (PublicKeyCredential.isConditionalMediationAvailable = undefined));
      await user.press("Sign out");
      await user.expectText("You are signed out");
      await midway();
      await user.press("Use my passkey");
      await user.expectText("You are well protected");
    },
  },
  {
    name: "moving to a new phone that had a passkey too",
    async run(user, { login, midway }) {
      await addPasskey(user);
      await user.press("I have a new phone");
      await user.expectText("What was on your old phone?");
      await user.press("Passkey");
      await user.press("Set up the new phone");
      const seed = await user.setUpPhone(midway);
      await user.expectText("Setup complete");
      await assertOnlyToken(login, seed);
    },
  },
  {
    name: "recovery codes",
    async run(user, { login, midway }) {
      await user.press("Add another");
      await user.press("Recovery codes");
      await midway();
      await user.press("Show my codes");
      await user.expectText("will not be shown again");
      const codes = await user.page.getByRole("listitem").allInnerTexts();
      if (user.hasScripts) {
        const [download] = await Promise.all([user.page.waitForEvent("download"), user.press("Download")]);
        assert.deepEqual(readFileSync(await download.path(), "utf8").trim().split("\n").slice(2), codes.map((code) => code.replace(" ", "")));
      }
      assert.equal(new Set(codes).size, 10);
      await user.signIn(login);
      await user.press("Use a recovery code");
      await user.enterCode(codes[3], /Recovery codes/);
      await user.expectText("9 left");
    },
  },
  {
    name: "push login",
    async run(user, { login, midway }) {
      const letter = async () => (await user.page.getByText(/^Tap \w$/).innerText()).at(-1);
      await user.press("Add another");
      await user.press("Push notification");
      const code = await user.page.getByRole("link", { name: "Open the app", includeHidden: true }).getAttribute("href");
      await midway();
      const phone = await pairPhone(code);
      await phone.press(await letter());
      await user.expectText("Setup complete");
      await user.signIn(login);
      await user.press("Confirm on my phone");
      await letter();
      await user.expectText("pull its list down");
      await phone.decline();
      await user.expectText("The request was declined");
      await user.press("Confirm on my phone");
      await phone.press(await letter());
      await user.expectText("You are well protected");
    },
  },
  {
    name: "codes by email",
    async run(user, { login, midway }) {
      await user.press("Add another");
      await user.press("Email");
      await user.press("Set up$");
      await user.expectText("Finish setting up");
      await midway();
      await user.enterCode((await mailbox.waitForMatch(login, SENT_CODE)).trim());
      await user.expectText("Setup complete");
      await user.signIn(login);
      await user.press("Send a code to n•••@example.com");
      await user.enterCode((await mailbox.waitForMatch(login, SENT_CODE, 1)).trim(), /Email/);
      await user.expectText("You are well protected");
    },
  },
  {
    name: "a password alone does not allow enrolling a replacement", isNew: true,
    async run(user, { login, midway }) {
      const old = await fixtures.enroll("totp", "TOTP0000AAAA", login);
      await fixtures.setPolicy("password", "selfservice", `${RIGHTS}, mfa_login=false`, login);
      await user.signInDirectly(login);
      await user.press("I have a new phone");
      await user.expectText("This change requires your second factor");
      await midway();
      await user.enterCode(codeNow(old));
      await user.expectText("Set up your new phone");
      await user.enterCode("000000");
      await user.expectText("Incorrect code");
      const seed = await user.setUpPhone();
      await user.expectText("Setup complete");
      await assertOnlyToken(login, seed);
    },
  },
  {
    name: "a link from the helpdesk", isNew: true,
    async run(user, { login, midway }) {
      await user.page.context().addCookies(cluster.cookies);
      await user.page.goto(`${balancer.address}/manage/tokens/new?user=${login}@${REALM}`);
      await user.press("PIN and description");
      await user.fill("PIN", PIN);
      await user.press("Send a link instead");
      await user.expectText(`${login}@example.com`);
      await assertOnlyToken(login, await followLink(user, await mailbox.waitForMatch(login, LINK), midway));
    },
  },
  {
    name: "a link from the command line", isNew: true,
    async run(user, { login, midway }) {
      const env = { HOME: cluster.dir, TESSERA_URL: cluster.nodes[0].http, TESSERA_USER: ADMINISTRATOR.login, TESSERA_PASSWORD: ADMINISTRATOR.password };
      const command = ["token", "invite", login, "--pin", PIN, "--print", `--timeout=${TIMEOUT_MS / 1000}`];
      const stdout = execFileSync(process.env.TESSERA_BIN, command, { env, encoding: "utf8", stdio: "pipe" });
      await assertOnlyToken(login, await followLink(user, stdout.match(LINK)[0], midway));
    },
  },
  {
    name: "a link from the first login at a VPN", isNew: true,
    async run(user, { login, midway }) {
      await fixtures.setPolicy("first", "enrollment", "autoenrollment=totp, autoenrollment_link", login);
      assert.equal(await fixtures.logIn(login, PASSWORD), false);
      await assertOnlyToken(login, await followLink(user, await mailbox.waitForMatch(login, LINK), midway), PASSWORD);
    },
  },
];

const MODES = { "with the keyboard": { keyboardOnly: true }, "without scripts": { javaScriptEnabled: false } };

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(60);
const balancer = await Balancer.start(cluster.nodes);
const mailbox = await startMailbox(cluster);
// Tasks pause midway until all others get there, so second factors and challenges need a long lifetime.
await fixtures.setPolicy("portal", "selfservice", `${RIGHTS}, fresh_factor=1h`);
await cluster.call("/system/setConfig", { DefaultChallengeValidityTime: 3600, EmailChallengeValidityTime: 3600 });
await fixtures.setPolicy("passkeys", "enrollment", "fido2_rp_id=localhost, push_app=privacyidea");
await fixtures.setPolicy("phones", "authentication", `pushtoken_pairing_callback_url=${balancer.address}/ttype/push`);
await cluster.call("/system/setConfig", { "selfservice.url": balancer.address });
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
  mailbox.stop();
});

async function openWindow(mode = {}) {
  const { page, errors } = await openPage(await createContext(browser, { javaScriptEnabled: mode.javaScriptEnabled }));
  return { user: new User(page, balancer.address, mode), errors, key: await plugInKey(page) };
}

async function perform(task, { user, errors, key }, midway = () => {}) {
  const { login } = fixtures.nextUser();
  await key("clearCredentials");
  let seed;
  if (!task.isNew) {
    seed = await fixtures.enroll("totp", `TOTP00000${login.slice(3)}`, login);
    await user.signInDirectly(login, nextCode(seed));
  }
  user.clicks = 0;
  await task.run(user, { login, seed, midway, key });
  assert.ok(user.clicks <= ((user.hasScripts ? task.clicks : task.clicksWithoutScripts) ?? Infinity), `it took ${user.clicks} clicks`);
  assert.deepEqual(errors.splice(0), []);
}

describe("common user tasks", { concurrency: true }, () => {
  for (const [name, mode] of Object.entries(MODES)) {
    describe(name, { concurrency: 1 }, () => {
      let window;
      before(async () => (window = await openWindow(mode)));
      after(() => window.user.page.context().close());
      for (const task of TASKS.filter(({ clicksWithoutScripts }) => mode.javaScriptEnabled !== false || clicksWithoutScripts)) test(task.name, () => perform(task, window));
    });
  }
});

test("a page keeps waiting for the phone after failed polls", async () => {
  const { user } = await openWindow();
  const { login } = fixtures.nextUser();
  await user.signInDirectly(login, codeNow(await fixtures.enroll("totp", "TOTP0000POLL", login)));
  const failures = [(route) => route.fulfill({ status: 502 }), (route) => route.abort("connectionreset")];
  await user.page.route(/\/waiting/, (route) => (failures.length > 0 ? failures.shift()(route) : route.continue()));
  await user.press("Add another");
  await user.press("Push notification");
  await pairPhone(await user.page.getByRole("link", { name: "Open the app", includeHidden: true }).getAttribute("href"));
  await user.page.getByText(/^Tap \w$/).waitFor();
  assert.deepEqual(failures, []);
  await user.page.context().close();
});

// Each task runs to its midpoint and pauses. Then the leader is killed and the tasks resume a few at a time, the first
// of them before a new leader is elected.
describe("with the mouse, during a leader failure", { concurrency: 4 }, () => {
  const paused = new Map();
  before(async () => {
    for (const task of [...RARER_TASKS, ...TASKS].reverse()) {
      const window = await openWindow();
      await new Promise((onPaused) => {
        const flow = { resume: () => {} };
        const midway = async () => {
          await window.user.page.waitForLoadState();
          await new Promise((resume) => onPaused((flow.resume = resume)));
        };
        flow.done = perform(task, window, midway).finally(() => window.user.page.context().close());
        flow.done.catch(onPaused);
        paused.set(task, flow);
      });
    }
    const leader = await cluster.leader();
    await balancer.killBetweenRequests(cluster, leader);
    // The test's own API calls go to the first node, which must be alive.
    cluster.nodes = cluster.nodes.filter((node) => node !== leader);
  });
  for (const task of [...RARER_TASKS, ...TASKS]) {
    test(task.name, () => {
      paused.get(task).resume();
      return paused.get(task).done;
    });
  }
});
