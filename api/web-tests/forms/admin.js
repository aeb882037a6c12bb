// The hand-written forms of the admin UI. `every-form.test.js` explains the properties.

import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { waitUntil } from "../harness/cluster.js";
import { codeAt, seedOf } from "../harness/code.js";
import { PIN, REALM } from "../harness/fixtures.js";

const NEW_PASSWORD = "correct horse battery";
const file = (text) => ({ name: "upload.txt", mimeType: "text/plain", buffer: Buffer.from(text) });
const LICENSE = [
  "-----BEGIN LICENSE-----",
  ..."comment contact-email contact-name contact-phone issuer licensee subscription token-num version license-number address".split(" ").map((key) => `${key}=2000`),
  "expire=2039-01-01\n-----END LICENSE-----\n-----BEGIN LICENSE SIGNATURE-----\nAAEC\n-----END LICENSE SIGNATURE-----\n",
].join("\n");

export function adminForms(cluster, fixtures) {
  const call = (path, fields) => cluster.call(path, fields);
  const lists = (path, fields) => async (text) => JSON.stringify(await call(path, fields)).includes(text);
  const not = (holds) => async (id) => !(await holds(id));

  // Each run of a form has a user, token, policy and so on of its own, which are all named `id`.
  const owner = (id) => ({ user: id, realm: REALM });
  const addToken = (id) => fixtures.enroll("hmac", id, id, "desk");
  const addSpare = (id) => fixtures.enroll("hmac", id, "");
  const removeToken = (id) => call("/admin/remove", { serial: id });
  const tokenHas = (name, value) => async (id) => (await fixtures.token(id))?.[name] === (value ?? id);
  const isDisabled = tokenHas("LinOtp.Isactive", false);
  const reassign = (serial) => call("/admin/assign", { serial, ...owner("alice") });
  const CHANGED_HANDS = /assigned, unassigned or deleted/;
  const onToken = (ask, press, more) => ({
    source: "admin/tokens/detail.rs", given: addToken, at: (id) => `tokens/${id}?q=${id}&ask=${ask}`, press, meanwhile: reassign, ...more,
  });
  const onUser = (ask, press, more) => ({
    source: "admin/users/view.rs", given: addToken, at: (id) => `users/${REALM}/${id}?ask=${ask}`, press, ...more,
  });
  const lock = async (id) => [await addToken(id), await fixtures.lock(id)];
  const addDeleted = async (id) => [await addToken(id), await removeToken(id)];
  // A search with one match would open the token.
  const withTwin = (given) => async (id) => [await given(id), await addSpare(`${id}b`), await call("/admin/set", { serial: `${id}*`, description: `box-${id.slice(3)}` })];
  const selectToken = (page, id) => page.locator(`[name='serial[]'][value=${id}]`).check();

  const addAdmin = (username) => call("/admins/add", { username, password: NEW_PASSWORD, role: "auditor", password_only: true });
  const removeAdmin = (username) => call("/admins/remove", { username });
  const hasKey = lists("/admins/keys");
  const addPolicy = (name, action = "passthru") => call("/system/setPolicy", { name, scope: "authentication", action, realm: REALM, user: name });
  const policy = async (name) => (await call("/system/getPolicy", { name, display_inactive: "1" }))[name];
  const isPolicyOn = async (id) => (await policy(id)).active === "True";
  const addApplication = (name) => call("/system/setApplication", { name, type: "api", realm: REALM, first_factor: "pin" });
  const addProvider = (name) => call("/system/setProvider", {
    type: "sms", name, class: "FileSMSProvider", timeout: "5", config: JSON.stringify({ file: name, here: cluster.dir }),
  });
  const removeProvider = (name) => call("/system/delProvider", { type: "sms", name });
  const addSink = (name) => call("/system/setSink", { name, url: `${cluster.nodes[0].http}/hook`, enabled: "false" });
  async function addResolver(name) {
    const fileName = join(cluster.dir, name);
    writeFileSync(fileName, "erna:x:1:1:Erna:/:/\n");
    await call("/system/setResolver", { name, type: "passwdresolver", fileName });
  }
  const addRealm = async (id) => [await addResolver(id), await call("/system/setRealm", { realm: id, resolvers: `passwdresolver.${id}` })];
  const removeRealm = (realm) => call("/system/delRealm", { realm });
  const realm = async (id) => (await call("/system/getRealms"))[id];
  const setting = async (key) => (await call("/system/getConfig"))[key];
  const setSiteName = (name) => call("/system/setConfig", { site_name: name });
  const version = async () => (await call("/system/config/diff")).to;
  const jobs = () => call("/admin/invitations/list");
  const awaitJobs = () => waitUntil("all invitations are sent", async () => (await jobs()).every((job) => job.sent));
  const onCluster = (source, press, more) => ({ source: `admin/cluster/${source}`, at: () => "cluster", press, storesNothing: true, ...more });

  return {
    "unlock a token": onToken("", "Unlock", { given: lock, says: "unlocked", holds: tokenHas("LinOtp.FailCount", 0) }),
    "disable a token": onToken("", "Disable", { says: "disabled", holds: isDisabled }),
    "undo from a confirmation": onToken("", "Undo", {
      source: "admin/flash.rs", meanwhile: removeToken, via: ["Disable"], says: "enabled", holds: not(isDisabled),
    }),
    "unassign a token": onToken("", "Unassign", { says: "unassigned", holds: tokenHas("User.username", ""), again: CHANGED_HANDS }),
    "delete a token": onToken("remove", "Delete", {
      says: "deleted", holds: not(fixtures.token.bind(fixtures)), again: /no token with serial/,
    }),
    "set a PIN": onToken("pin", "Save", {
      fields: () => ({ pin: "90210" }), says: "has a new PIN", holds: (id) => fixtures.logIn(id, `90210${codeAt(seedOf(id), 0)}`),
    }),
    "remove a PIN": onToken("no-pin", "Remove", { says: "no longer has a PIN", holds: (id) => fixtures.logIn(id, codeAt(seedOf(id), 0)) }),
    "assign a token": onToken("assign", "Assign", {
      given: addSpare, fields: (id) => ({ user: id }), invalid: { user: "nobody" }, says: "assigned", holds: tokenHas("User.username"),
      again: CHANGED_HANDS,
    }),
    "resync a token": onToken("resync", "Resync", {
      fields: (id) => ({ otp1: codeAt(seedOf(id), 50), otp2: codeAt(seedOf(id), 51) }), invalid: { otp2: "123456" },
      says: "resynced", holds: tokenHas("LinOtp.Count", 52), again: /not two consecutive/,
    }),
    "test a code": onToken("try", "Test", {
      fields: (id) => ({ code: codeAt(seedOf(id), 0) }), invalid: { code: "123456" }, says: "generated a valid code",
      storesNothing: true,
    }),
    "edit a token": onToken("edit", "Save", {
      fields: () => ({ description: "blue key", ends: "2039-01-01T00:00", countauthmax: "777", maxfailcount: "55" }),
      optional: { description: "blue key", ends: "01/01/39", countauthmax: "777" }, invalid: { countauthmax: "many" },
      says: "changed", holds: tokenHas("LinOtp.MaxFail", 55), read: (id) => fixtures.token(id),
      meanwhile: (id) => call("/admin/set", { serial: id, description: "red key" }),
    }),
    "move a token out of its owner's realm": onToken("edit", "Save", {
      prepare: (page) => page.locator(`[name='realms[]'][value=${REALM}]`).uncheck(), says: "select a realm of the token's owner", again: /select a realm/,
      holds: async (id) => (await fixtures.token(id))["LinOtp.RealmNames"].includes(REALM),
    }),
    "report a loss": onToken("lost", "Confirm the loss", { source: "admin/tokens/lost.rs", says: /lost|replacement|link/i, holds: isDisabled, again: /already been created/ }),
    "unlock selected tokens": {
      source: "admin/tokens/view.rs", given: withTwin(lock), at: (id) => `tokens?q=box-${id.slice(3)}`, prepare: selectToken, press: "Unlock",
      says: "unlocked", holds: tokenHas("LinOtp.FailCount", 0), meanwhile: removeToken, whenStale: /0 tokens unlocked/,
    },
    "disable selected tokens": {
      source: "admin/tokens/bulk.rs", given: withTwin(addToken), at: (id) => `tokens?q=box-${id.slice(3)}`, prepare: selectToken, via: ["Disable…"], press: "Disable",
      says: "disabled", holds: isDisabled, meanwhile: reassign,
    },
    "assign a hardware token": {
      source: "admin/enroll/view.rs", given: addSpare, at: (id) => `tokens/new?user=${id}@${REALM}&type=stock`, press: /^Assign/,
      fields: (id) => ({ serial: id }), invalid: { serial: "nothing" }, says: "assigned", holds: tokenHas("User.username"),
      meanwhile: reassign,
    },
    "confirm a first code": {
      source: "admin/enroll/view.rs", at: (id) => `tokens/new?user=${id}@${REALM}&type=hmac`, press: /^(Verify|Confirm|Finish|Check)/,
      prepare: (page, id) => page.locator("[name=otpkey]").fill(seedOf(id).toString("hex")), via: ["Show QR code"],
      fields: (id) => ({ otp: codeAt(seedOf(id), 0) }), invalid: { otp: "12345" }, says: "created", again: /not awaiting verification/,
      holds: async (id) => (await fixtures.tokensOf(id)).some((token) => token["LinOtp.Isactive"]),
    },
    "register a security key": { source: "admin/enroll/view.rs", testedIn: "passkeys.test.js" },
    "send a new link": {
      source: "admin/users/diagnosis.rs", at: (id) => `users/${REALM}/${id}`, press: "Send a new link", says: /link/, issuesAnew: true,
      given: (id) => call("/admin/invite", { ...owner(id), send: "false" }), holds: async (id) => (await fixtures.tokensOf(id)).length === 1,
    },
    "import tokens": {
      source: "admin/token_import/view.rs", at: () => "tokens/import", press: /^Import/, says: "1 token imported", holds: fixtures.token.bind(fixtures),
      prepare: (page, id) => page.locator("[name=file]").setInputFiles(file(`${id},${seedOf(id).toString("hex")}\n`)),
    },
    "restore a token": {
      source: "admin/undo.rs", given: addDeleted, at: (id) => `undo/review?serial=${id}`, press: "Restore", says: "1 token restored",
      holds: fixtures.token.bind(fixtures), meanwhile: (id) => call("/admin/purge", { serial: id }), whenStale: /0 tokens restored/,
    },
    "purge a token": {
      source: "admin/undo.rs", given: addDeleted, at: (id) => `undo/purge?serial=${id}`, press: "Purge", says: "purged",
      holds: async (serial) => (await call("/admin/undo/restore", { serial, dry_run: "1" })).restored.length === 0,
      meanwhile: (serial) => call("/admin/undo/restore", { serial }), again: /nothing|no /i,
    },
    "unlock a user": onUser("", "Unlock", { given: lock, says: "unlocked", holds: tokenHas("LinOtp.FailCount", 0) }),
    "disable a user's tokens": onUser("block", "Disable", { says: "no longer has a usable token", holds: isDisabled }),
    "end a user's sessions": onUser("", "End sessions", { says: "was signed out everywhere", storesNothing: true }),
    "block a user": onUser("block-user", "Block", {
      source: "admin/users/state.rs",
      says: "is blocked", holds: async (id) => (await call("/admin/why", owner(id))).person.state === "blocked",
    }),
    "start invitations": {
      source: "admin/invitations/form.rs", at: (id) => `invitations/new?realm=${REALM}&q=${id}`, press: /^Send 1 inv/,
      mayBeEmpty: true, fields: () => ({ valid_days: "5" }), invalid: { valid_days: "5000" }, says: "Invitation", settle: awaitJobs,
      holds: async (id) => (await fixtures.tokensOf(id)).length === 1, meanwhile: addToken, again: /no matching user|still sending/,
    },
    "revoke invitations": {
      source: "admin/invitations/view.rs", press: "Revoke links", says: /Revok|Cancel|no longer valid/,
      given: async (id) => [await call("/admin/invitations/start", { realm: REALM, q: id }), await awaitJobs()],
      at: async () => `invitations/${Math.max(...(await jobs()).map((job) => job.id))}?ask=revoke`,
      settle: (id) => waitUntil("the link is revoked", async () => (await fixtures.tokensOf(id)).length === 0), holds: async () => true,
    },
    "approve leavers": { source: "admin/leavers.rs", testedIn: "users.test.js" },

    "add an administrator": {
      source: "admin/administrators/view.rs", at: () => "administrators?ask=add", press: "Add", prepare: (page) => page.getByLabel(/^Owner/).check(),
      fields: (id) => ({ username: id, password: NEW_PASSWORD }), invalid: { password: "short" }, says: "Share this link",
      holds: lists("/admins/list"), meanwhile: addAdmin, again: /already exists/,
    },
    "set an administrator's password": {
      source: "admin/administrators/view.rs", given: addAdmin, at: (id) => `administrators?ask=password&about=${id}`, press: "Save",
      fields: () => ({ password: "another good phrase" }), invalid: { password: "short" }, says: "has a new password", meanwhile: removeAdmin,
      holds: async (username) => (await cluster.request("/admin/login", { username, password: "another good phrase" })).result.value,
    },
    "remove an administrator": {
      source: "admin/administrators/view.rs", given: addAdmin, at: (id) => `administrators?ask=remove&about=${id}`, press: "Remove",
      says: "deleted", holds: not(lists("/admins/list")), meanwhile: (username) => call("/admins/roles/set", { username, role: "owner" }),
    },
    "change a role": {
      source: "admin/administrators/view.rs", given: addAdmin, at: (id) => `administrators?ask=role&username=${id}`, press: "Save",
      prepare: (page) => page.getByLabel(/^Help desk/).check(), says: "has a new role", meanwhile: (username) => call("/admins/roles/remove", { username }),
      holds: async (id) => JSON.stringify(await call("/admins/roles")).match(/\{[^{}]*\}/g).some((role) => role.includes(id) && role.includes("helpdesk")),
    },
    "remove a role": {
      source: "admin/administrators/view.rs", given: addAdmin, at: (id) => `administrators?ask=role&username=${id}`, press: "Remove role",
      says: "no longer has a role", holds: not(lists("/admins/roles")), meanwhile: (username) => call("/admins/roles/set", { username, role: "owner" }),
    },
    "create an API key": {
      source: "admin/api_keys.rs", at: () => "keys?ask=create", press: "Create key", prepare: (page) => page.locator("[name='scope[]']").first().check(),
      fields: (id) => ({ name: id }), invalid: { name: "no key" }, says: "Copy", holds: hasKey,
      meanwhile: (name) => call("/admins/keys/create", { name, scope: "audit" }),
    },
    "revoke an API key": {
      source: "admin/api_keys.rs", given: (name) => call("/admins/keys/create", { name, scope: "audit" }), at: (id) => `keys?ask=revoke&about=${id}`,
      press: "Revoke", says: "revoked", holds: not(hasKey), again: /not found/,
    },

    "delete an application": {
      source: "admin/applications/confirmation.rs", given: addApplication, at: (id) => `applications/${id}?ask=remove`, press: "Delete",
      says: "deleted", holds: not(lists("/system/getApplications")), again: /not found/,
    },
    "test a login": {
      source: "admin/applications/test_login.rs", given: async (id) => [await addApplication(id), await addToken(id)],
      at: (id) => `applications/${id}?ask=try`, press: "Log in", fields: (id) => ({ user: id, pass: PIN + codeAt(seedOf(id), 0) }),
      says: "Accepted", holds: tokenHas("LinOtp.Count", 1), meanwhile: (name) => call("/system/delApplication", { name }), issuesAnew: true,
    },
    "save a policy": {
      source: "admin/policies/editor.rs", given: addPolicy, at: (id) => `policies/${id}`, press: "Save", says: "saved",
      fields: () => ({ from: "192.0.2.77" }), invalid: { from: "somewhere" }, optional: { from: "192.0.2.77" }, read: policy,
      holds: async (id) => (await policy(id)).client === "192.0.2.77", meanwhile: (id) => addPolicy(id, "otppin=1"),
    },
    "delete a policy": {
      source: "admin/policies/view.rs", given: addPolicy, at: (id) => `policies/${id}?ask=remove`, press: "Delete", says: "deleted",
      holds: not(policy), meanwhile: (id) => addPolicy(id, "otppin=1"), again: /not found/,
    },
    "undo the disabling of a policy": {
      source: "admin/policies/view.rs", given: addPolicy, at: (id) => `policies/${id}`, via: ["Disable"], press: "Undo", says: "enabled", holds: isPolicyOn,
    },
    "preview a policy file": {
      source: "admin/policies/import.rs", at: () => "policies/import", press: "Preview changes", says: "1 new", storesNothing: true,
      fields: (id) => ({ file: file(`[${id}]\nscope = authentication\naction = passthru\nrealm = ${REALM}\nuser = ${id}\n`) }), invalid: { file: file("nonsense") },
    },
    "import policies": {
      source: "admin/policies/import.rs", at: () => "policies/import", via: ["Preview changes"], press: /^Import 1/, says: "1 policy imported", holds: policy,
      prepare: (page, id) => page.locator("[name=file]").setInputFiles(file(`[${id}]\nscope = authentication\naction = passthru\nrealm = ${REALM}\nuser = ${id}\n`)),
      meanwhile: (id) => addPolicy(id, "otppin=1"),
    },
    "make a provider the default": {
      source: "admin/providers/form.rs", given: async (id) => [await addProvider("first"), await addProvider(id)], at: (id) => `messages/sms/${id}`, press: /default/,
      says: "is now the default", holds: async (id) => (await call("/system/getProvider", { type: "sms" }))[id].Default,
    },
    "delete a provider": {
      source: "admin/providers/form.rs", given: addProvider, at: (id) => `messages/sms/${id}?ask=remove`, press: "Delete", says: "deleted",
      holds: not(lists("/system/getProvider", { type: "sms" })), meanwhile: removeProvider, again: /not found/,
    },
    "remove a sink": {
      source: "admin/sinks.rs", given: addSink, at: (id) => `sinks?ask=remove&about=${id}`, press: "Remove", says: "deleted",
      holds: not(lists("/system/getSinks")), again: /not found/,
    },
    "create a realm": {
      source: "admin/resolvers/list.rs", given: addResolver, at: () => "stores?ask=realm", press: "Create realm",
      prepare: (page, id) => page.locator(`[name='stores[]'][value=${id}]`).check(), fields: (id) => ({ realm: id }), invalid: { realm: "a/b" },
      says: "created", holds: realm, meanwhile: (id) => call("/system/setRealm", { realm: id, resolvers: "sqlresolver.people" }), again: /already exists/,
    },
    "add an alias": {
      source: "admin/realms.rs", given: addRealm, at: (id) => `realms/${id}`, press: "Add alias", fields: (id) => ({ alias: `${id}.example` }),
      invalid: { alias: REALM }, says: "saved", holds: async (id) => (await realm(id)).aliases?.length === 1, meanwhile: removeRealm,
    },
    "delete a realm": {
      source: "admin/realms.rs", given: addRealm, at: (id) => `realms/${id}?ask=remove`, press: "Delete", says: "deleted", holds: not(realm), again: /not found/,
    },
    "delete a resolver": {
      source: "admin/resolvers/detail.rs", given: addResolver, at: (id) => `stores/${id}?ask=remove`, press: "Delete", says: "deleted",
      holds: not(lists("/system/getResolvers")), again: /not found/,
      meanwhile: (id) => call("/system/setRealm", { realm: id, resolvers: `passwdresolver.${id}` }),
    },
    "replace a resolver": {
      source: "admin/resolvers/replacement.rs", given: async (id) => [await addRealm(id), await addResolver(`${id}b`)], at: (id) => `stores/${id}?ask=replace`,
      prepare: (page, id) => page.getByLabel("New resolver").selectOption(`${id}b`), via: ["Preview"], press: "Replace", says: "has replaced",
      holds: async (id) => (await realm(id)).useridresolver.join().endsWith("b"), meanwhile: (id) => call("/system/delResolver", { resolver: `${id}b` }), again: /./,
    },
    "import users": {
      source: "admin/resolvers/user_import.rs", at: () => "stores/new?kind=people", press: /^Import/,
      prepare: (page) => page.locator("[name=file]").setInputFiles(file("username,userid\nerna,1\n")), via: ["Preview"],
      mayBeEmpty: true, fields: (id) => ({ name: id }), invalid: { name: "x" }, says: "now contains the imported users", holds: lists("/system/getResolvers"),
      meanwhile: addResolver, again: /already exists/,
    },
    "set up self-service": {
      source: "admin/self_enrollment.rs", given: () => call("/system/setSelfEnrollment", { enabled: "0" }), at: () => "self-service", press: "Save",
      prepare: (page) => page.locator("[name=enabled]:not([type=hidden])").check(), says: "Self-service saved", holds: () => policy("self_enrollment"),
      meanwhile: (id) => addPolicy(id),
    },
    "undo a setting": {
      source: "admin/settings/undo.rs", given: () => call("/system/setConfig", { DefaultMaxFailCount: "10" }), at: () => "settings",
      prepare: (page) => page.locator("[name='set:DefaultMaxFailCount']").fill("77"), via: ["Save"], press: "Undo", says: /from 77 to 10/,
      holds: async () => (await setting("DefaultMaxFailCount")) === "10", meanwhile: () => call("/system/setConfig", { DefaultMaxFailCount: "8" }),
    },
    "save the branding": {
      source: "admin/branding.rs", at: () => "branding", press: "Save", fields: (id) => ({ site_name: id, "branding.accent": "#123456" }),
      invalid: { "branding.accent": "blueish" }, optional: { "branding.accent": "#123456" }, read: () => call("/system/getConfig"), mayBeEmpty: true,
      says: "saved", holds: async (id) => (await setting("site_name")) === id, meanwhile: (id) => setSiteName(`${id} Inc.`),
    },
    "save an email": {
      source: "admin/branding/mail.rs", at: () => "branding/mail/reminder", press: "Save", fields: (id) => ({ "branding.reminder.subject": `Hurry, ${id}` }),
      invalid: { "branding.reminder.subject": "${nothing}" }, optional: { "branding.reminder.subject": "Hurry" }, read: () => call("/system/getConfig"), mayBeEmpty: true,
      says: "saved", holds: async (id) => (await setting("branding.reminder.subject")) === `Hurry, ${id}`,
      meanwhile: (id) => call("/system/setConfig", { "branding.reminder.subject": id }),
    },
    "install a subscription": {
      source: "admin/subscription.rs", at: () => "subscription", press: "Install", fields: () => ({ license: file(LICENSE) }),
      invalid: { license: file("nonsense") }, says: "saved", holds: () => lists("/system/getSupportInfo")("licensee"),
    },
    "remove a subscription": {
      source: "admin/subscription.rs", given: () => call("/system/setSupport", { license: new Blob([LICENSE]) }), at: () => "subscription?ask=remove",
      press: "Remove", says: "deleted", holds: async () => !(await lists("/system/getSupportInfo")("licensee")),
    },
    "preview an undo": {
      source: "admin/config_history.rs", given: setSiteName, at: async () => `history/diff?to=${await version()}`, press: "Undo this change…",
      says: "site_name", storesNothing: true,
    },
    "undo a change": {
      source: "admin/config_history.rs", given: setSiteName, at: async () => `history/diff?to=${await version()}`, via: ["Undo this change…"],
      press: /^Apply/, says: "rolled back", holds: async (id) => (await setting("site_name")) !== id,
      meanwhile: (id) => setSiteName(`${id} Inc.`), again: /changed/,
    },
    "delete old reports": {
      source: "admin/reports.rs", at: () => "reports?ask=forget", press: "Delete", fields: () => ({ date: "2020-01-01" }),
      says: "is now the earliest report date", storesNothing: true,
    },
    "unblock an address": {
      source: "admin/protection.rs", at: () => "protection", press: /^Unblock/, says: "is no longer blocked",
      given: (id) => Promise.all(["x", "y"].map((end) => call("/validate/check", { user: id + end, pass: "wrong", calling_station_id: "203.0.113.66" }))),
      holds: async () => !(await lists("/system/getBlockedSources")("203.0.113.66")),
    },
    "hide the checklist": { source: "admin/dashboard/checklist.rs", at: () => "", press: "Hide", says: "Dashboard", storesNothing: true },

    "take a snapshot": onCluster("nodes.rs", "Take a snapshot", { says: "is taking a snapshot" }),
    "compare the nodes": onCluster("integrity.rs", "Compare now", { says: "have the same data" }),
    "invite a node": onCluster("add_node.rs", "Show commands", {
      at: () => "cluster/add", fields: (id) => ({ host: `${id}.example.com` }), invalid: { host: "no host" }, says: /tessera/, issuesAnew: true,
    }),
    "download a backup": onCluster("backup.rs", "Download backup", {
      at: () => "cluster?ask=backup", fields: () => ({ passphrase: NEW_PASSWORD, again: NEW_PASSWORD }), invalid: { again: "something else" }, downloads: true,
    }),
    "withdraw a node's invitation": onCluster("joining.rs", "Cancel join", {
      given: () => call("/cluster/token", {}), says: /remov/, again: /./,
    }),
    "rotate the cluster key": onCluster("keys.rs", /^Activate key/, {
      async given() {
        execFileSync(process.env.TESSERA_BIN, ["key", "add", join(cluster.dir, "nodes/cluster.key")], { stdio: "ignore" });
        const page = () => cluster.fetch(`${cluster.nodes[0].http}/manage/cluster/keys`, { headers: { Cookie: cluster.cookieHeader } });
        await waitUntil("all nodes have the key", async () => (await (await page()).text()).includes("Activate key"));
      },
      at: () => "cluster/keys", says: "is now active",
    }),
    "remove a node": onCluster("handler.rs", "Remove permanently", {
      at: () => `cluster?ask=remove&node=${cluster.nodes[1].id}`, says: "is being removed", issuesAnew: true,
      settle: () => waitUntil("the node is gone", async () => (await call("/cluster/status")).nodes.length === 2),
    }),
    "sign in": { source: "sign_in/view.rs", testedIn: "sign-in.test.js" },
    "sign out": { source: "admin/layout.rs", testedIn: "cluster.test.js" },
    "choose a language": { source: "admin/layout.rs", at: () => "", press: "Deutsch", says: "Abmelden", storesNothing: true, settle: (_, page) => page.context().clearCookies({ name: /lang/ }) },
  };
}
