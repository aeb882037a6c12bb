// Checks that every feature of LinOTP's web UI is at most two clicks from the start page.

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures } from "./harness/fixtures.js";
import { ANY_SIZE } from "./harness/size.js";

const MAX_CLICKS = 2;
/** The features in LinOTP's client overview, each with the labels to press or a search, and the text to expect. */
const FEATURES = {
  resolvers: [["Resolvers", "New resolver"], ["Active Directory", "LDAP directory", "SQL database", "File in passwd format"]],
  realms: [["Resolvers", "office"], ["Resolvers, in lookup order"]],
  licence: [["Settings", "Subscription"], ["Subscription file"]],
  "token files": [["Import"], ["Choose the file", "PSKC", "XML"]],
  "time-based tokens": [["New token"], ["Authenticator app"]],
  "hardware tokens, phones and passkeys": [
    ["New token"], ["Hardware token", "SMS", "Push notification", "Passkey or security key", "Recovery codes"],
  ],
  "all other types": [
    ["New token", "More"],
    ["YubiKey", "Counter-based app", "mOTP", "PIN only", "Remote server", "RADIUS server", "Daily password", "Signing app", "Phone call"],
  ],
  "enabling, deleting and assigning tokens": [["Tokens", "Bob Brown"], [/^Disable$/, "Delete", "Reassign", /^Unassign$/]],
  "fail counters": [["Tokens", "Alice Adams"], ["Unlock"]],
  "detailed settings of a token": [[{ search: "TOTP00027C41" }, "Edit"], ["Valid until", "Limits and windows"]],
  "programming hardware": [["Import"], ["tessera token program-yubikeys", "program-etokens"]],
};

const cluster = await Cluster.start(ANY_SIZE);
const fixtures = new Fixtures(cluster);
await fixtures.createRealm();
await fixtures.enrollSamples();
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
});

describe("reachable in two clicks", async () => {
  const { page } = await openPage(await createContext(browser, { cookies: cluster.cookies }));
  for (const [feature, [path, expected]] of Object.entries(FEATURES)) {
    test(feature, async () => {
      await page.goto(`${cluster.nodes[0].http}/manage/`);
      const admin = new Administrator(page);
      for (const step of path) await (typeof step === "string" ? admin.press(step) : admin.search(step.search));
      for (const text of expected) await admin.expectText(text);
      assert.ok(admin.clicks <= MAX_CLICKS);
    });
  }
});
