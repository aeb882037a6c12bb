// Checks every admin page for accessibility, console errors and overflow: three widths, light and dark, both languages.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { Balancer } from "./harness/balancer.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { Cluster, waitUntil } from "./harness/cluster.js";
import { axe, DEVICES, inspect } from "./harness/inspection.js";
import { codeAt, seedOf } from "./harness/code.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { startMailbox } from "./harness/mailbox.js";

const SERIAL = "TOTP0001A3F2";
/** URL prefix of the token dialogs. The query narrows the list to that token. */
const ASK = `/manage/tokens/${SERIAL}?q=${SERIAL}&ask=`;

const PAGES = {
  login: "/manage/login",
  dashboard: "/manage/?wait=true",
  applications: "/manage/applications?wait=true",
  application: "/manage/applications/ssh?wait=true",
  "application-new": "/manage/applications?ask=create",
  "application-adopt": "/manage/applications?ask=create&radius_clients=vpn",
  "application-disable": "/manage/applications/ssh?ask=disable",
  tokens: "/manage/tokens",
  "tokens-none": "/manage/tokens?q=nothing-like-it",
  token: `/manage/tokens/${SERIAL}`,
  "token-pin": `${ASK}pin`,
  "token-edit": `${ASK}edit`,
  "token-lost": `${ASK}lost`,
  "token-resync": `${ASK}resync`,
  "token-assign": `${ASK}assign`,
  "token-remove": `${ASK}remove`,
  "token-new": `/manage/tokens/new?user=alice@${REALM}`,
  "token-import": "/manage/tokens/import",
  undo: "/manage/undo?administrator=admin&since=0",
  "undo-review": "/manage/undo/review?serial=GONE1",
  "undo-purge": "/manage/undo/purge?serial=GONE1",
  leavers: "/manage/leavers",
  users: "/manage/users",
  invitations: "/manage/invitations",
  "invitations-new": "/manage/invitations/new",
  "invitation-job": "/manage/invitations/1",
  "invitation-revoke": "/manage/invitations/1?ask=revoke",
  user: `/manage/users/${REALM}/alice`,
  "user-disable": `/manage/users/${REALM}/alice?ask=block`,
  "user-block": `/manage/users/${REALM}/alice?ask=block-user`,
  policies: "/manage/policies",
  "policy-new": "/manage/policies/new?scope=authentication&do=otppin%3D1",
  audit: "/manage/audit?q=alice",
  "audit-logins": "/manage/audit?logins=wrong_otp&logins_realms=office&logins_since=1700000000",
  stores: "/manage/stores",
  "store-new": "/manage/stores/new",
  "store-new-scim": "/manage/stores/new?kind=scim",
  "store-new-entra": "/manage/stores/new?kind=entra",
  realm: `/manage/realms/${REALM}`,
  messages: "/manage/messages",
  "message-new": "/manage/messages/sms/new",
  "message-twilio": "/manage/messages/sms/new?kind=TwilioSMSProvider",
  "self-service": "/manage/self-service",
  settings: "/manage/settings",
  branding: "/manage/branding",
  "branding-mail": "/manage/branding/mail/invitation",
  administrators: "/manage/administrators",
  "administrator-new": "/manage/administrators?ask=add",
  "role-change": "/manage/administrators?ask=role&username=helen",
  "role-group": "/manage/administrators?ask=directory",
  keys: "/manage/keys",
  radius: "/manage/applications?ask=client",
  protection: "/manage/protection",
  sinks: "/manage/sinks?ask=create",
  subscription: "/manage/subscription",
  reports: "/manage/reports",
  history: "/manage/history",
  "history-diff": "/manage/history/diff?to=1",
  doctor: "/manage/doctor",
  cluster: "/manage/cluster",
  "cluster-add": "/manage/cluster/add",
  "cluster-keys": "/manage/cluster/keys",
};

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
await fixtures.createRealm(3);
await fixtures.enrollSamples();
await fixtures.enroll("hmac", "GONE1", "alice");
await cluster.call("/admin/remove", { serial: "GONE1" });
await cluster.call("/admins/add", { username: "helen", password: "correct horse", role: "helpdesk", realms: REALM, password_only: true });
await cluster.call("/admins/roles/set", { resolver: "people", username: "zoe", role: "auditor" });
await fixtures.setPolicy("helpdesk_audit", "audit", "view", "helen");
const balancer = await Balancer.start(cluster.nodes);
await cluster.call("/system/setRadiusClient", { name: "vpn", address: "192.0.2.10, 2001:db8::/32", allow_unsigned: "1" });
await cluster.call("/system/setApplication", { name: "ssh", type: "pam", realm: REALM, first_factor: "pin", methods: "totp,hmac,sms" });
await cluster.call("/system/testApplication", { name: "ssh", user: "david", pass: PIN + codeAt(seedOf("FT1000004711"), 1) });
await cluster.call("/system/setSink", { name: "siem", url: `${balancer.address}/${"x".repeat(80)}`, enabled: "false" });
const mailbox = await startMailbox(cluster);
await cluster.call("/system/setConfig", { "selfservice.url": balancer.address });
await cluster.call("/admin/invitations/start", { realm: REALM, q: "new000" });
await waitUntil("the invitation is sent", async () => (await cluster.call("/admin/invitations/list"))[0].sent);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await balancer.stop();
  await cluster.stop();
  mailbox.stop();
});

// Reuse one window per device and language, because opening a window takes longer than loading a page.
describe("admin pages pass accessibility and layout checks", { concurrency: DEVICES.length }, () => {
  for (const device of DEVICES) {
    describe(`${device.widths.join(" and ")} pixels wide, ${device.locale}`, { concurrency: 1 }, () => {
      let page, errors;
      before(async () => {
        const { locale, height, hasTouch, widths } = device;
        const viewport = { width: widths[0], height };
        const context = await createContext(browser, { cookies: cluster.cookies, locale, hasTouch, viewport });
        if (locale === "en") await context.addInitScript(axe);
        ({ page, errors } = await openPage(context));
      });
      for (const [name, address] of Object.entries(PAGES)) {
        test(name, async () => {
          const reply = await page.goto(balancer.address + address);
          const before = errors.splice(0);
          assert.deepEqual([reply.status(), page.url()], [200, balancer.address + address]);
          const found = await inspect(page, name, device);
          assert.deepEqual([...before, ...found, ...errors.splice(0)], []);
        });
      }
    });
  }
});
