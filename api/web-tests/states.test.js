// Draws users and tokens in all states from a fixed seed, and compares what each page, filter, count, export and command
// says with what was set up.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { after, test } from "node:test";

import { createContext, openBrowser, openPage } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster, TIMEOUT_MS } from "./harness/cluster.js";
import { codeAt } from "./harness/code.js";
import { Fixtures, PIN, REALM } from "./harness/fixtures.js";
import { ANY_SIZE } from "./harness/size.js";

const SEED = "states";
const [HOME, HOTEL] = ["198.51.100.7", "203.0.113.9"];
const DAY = 86_400;
const TOKEN_LABELS = {
  ready: "Ready", unused: "Never used", expiring: "Expires soon", expired: "Expired", not_yet_valid: "Not valid yet", used_up: "Used up",
  locked: "Locked", disabled: "Disabled", lost: "Lost", suspended: "Suspended", pending: "Setup incomplete", unassigned: "Unassigned",
};
const USER_LABELS = {
  not_enrolled: "Not enrolled", invited: "Invited", enrolled: "Enrolled", locked: "Locked", disabled: "Disabled", blocked: "Blocked",
};

const cluster = await Cluster.start(ANY_SIZE);
const site = cluster.nodes[0].http;
const fixtures = new Fixtures(cluster);
const browser = await openBrowser(cluster);
const context = await createContext(browser, { cookies: cluster.cookies, javaScriptEnabled: false });
const { page } = await openPage(context);
after(async () => {
  await browser.close();
  await cluster.stop();
});

let draws = 0;
/** @param {number} limit */
const draw = (limit) => createHash("sha256").update(`${SEED} ${draws++}`).digest().readUInt32BE() % limit;
const inDays = (days) => Math.floor(Date.now() / 1000) + days * DAY;
const limit = (serial, fields) => cluster.call("/admin/setValidity", { "tokens[]": serial, ...fields });
const check = (user, pass, station) => cluster.call("/validate/check", { user, realm: REALM, pass, calling_station_id: station });

/** Each recipe puts a token that has had one login into a state. */
const RECIPES = [
  { state: "ready" },
  { state: "unused", isUnused: true },
  { state: "expiring", apply: (serial) => limit(serial, { validityPeriodEnd: inDays(3) }) },
  { state: "expired", apply: (serial) => limit(serial, { validityPeriodEnd: inDays(-3) }) },
  { state: "not_yet_valid", apply: (serial) => limit(serial, { validityPeriodStart: inDays(3) }) },
  { state: "used_up", prepare: (serial) => limit(serial, { countAuthSuccessMax: 1 }) },
  { state: "locked", apply: (serial) => cluster.call("/admin/set", { serial, MaxFailCount: 0 }) },
  {
    // Locked only for unfamiliar networks.
    state: "locked",
    async apply(serial, login) {
      await cluster.call("/admin/set", { serial, MaxFailCount: 2 });
      for (let guess = 0; guess < 2; guess++) await check(login, `${PIN}000000`, HOTEL);
    },
  },
  { state: "disabled", apply: (serial) => cluster.call("/admin/disable", { serial }) },
  {
    state: "lost",
    async apply(serial) {
      await cluster.call("/admin/losttoken", { serial });
      await cluster.call("/admin/remove", { serial: `lost${serial}` });
    },
  },
  { state: "unassigned", apply: (serial) => cluster.call("/admin/unassign", { serial }) },
];

// Every recipe occurs once alone. The other users get any two, and may be invited, blocked or replaced by a successor.
const users = [
  ...RECIPES.map((recipe) => ({ recipes: [recipe] })),
  { recipes: [] },
  { recipes: [], fate: "blocked" },
  { recipes: [], fate: "invited" },
  { recipes: RECIPES.filter(({ state }) => state === "lost"), fate: "invited" },
  { recipes: RECIPES.slice(0, 1), fate: "blocked" },
  { recipes: RECIPES.slice(0, 1), fate: "succeeded" },
  ...Array.from({ length: 10 }, () => ({
    recipes: [RECIPES[draw(RECIPES.length)], RECIPES[draw(RECIPES.length)]],
    fate: [undefined, undefined, "invited", "blocked", "succeeded"][draw(5)],
  })),
].map((user, number) => ({ ...user, id: 1000 + number, login: `user${1000 + number}` }));

/** The expected state of each token, by serial, and status of each user, by login. */
const [tokenStates, userStatuses] = [{}, {}];
let tokenHolders = 0;

function importUsers(present) {
  const lines = present.map(({ login, id }) => `${login},${id},Kim,${login},,,${login}@example.com,`);
  const file = new Blob([["username,userid,givenname,surname,phone,mobile,email,password", ...lines].join("\n")]);
  return cluster.call("/tools/import_users", { resolver: "people", file });
}

async function setUp(user) {
  const { login, recipes, fate } = user;
  const tokens = recipes.map((recipe, number) => ({ ...recipe, serial: `T${user.id}-${number}` }));
  // A login resets the fail counters of all tokens, so the logins come first.
  for (const { serial, prepare, isUnused } of tokens) {
    const seed = await fixtures.enroll("hmac", serial, login);
    await prepare?.(serial);
    if (!isUnused) assert.equal(await check(login, PIN + codeAt(seed, 0), HOME), true, serial);
  }
  for (const { serial, apply } of tokens) await apply?.(serial, login);
  const owner = { user: login, realm: REALM };
  if (fate === "invited") tokenStates[(await cluster.call("/admin/invite", owner)).serial] = "pending";
  if (fate === "blocked") await cluster.call("/admin/block", owner);
  if (fate === "succeeded") user.login = `next${user.id}`;

  for (const { serial, state } of tokens) {
    tokenStates[serial] = fate === "succeeded" && !["lost", "unassigned"].includes(state) ? "suspended" : state;
  }
  const states = tokens.map(({ serial }) => tokenStates[serial]).filter((state) => state !== "unassigned");
  tokenHolders += Math.sign(states.length);
  [userStatuses[user.login]] = [
    ["blocked", fate === "blocked"],
    ["enrolled", states.some((state) => ["ready", "unused", "expiring"].includes(state))],
    ["locked", states.includes("locked")],
    ["invited", fate === "invited"],
    ["disabled", states.length > 0],
    ["not_enrolled", true],
  ].find(([, applies]) => applies);
}

await importUsers(users);
await cluster.call("/system/setRealm", { realm: REALM, resolvers: "useridresolver.SQLIdResolver.IdResolver.people" });
await cluster.call("/system/setConfig", { "selfservice.url": site, "protection.gateways": "10.0.0.0/8" });
for (const user of users) await setUp(user);
await importUsers(users.filter(({ fate }) => fate !== "succeeded"));
await importUsers(users);

/** Runs a command and returns its output. */
function tessera(...command) {
  const env = { HOME: cluster.dir, TESSERA_URL: site, TESSERA_USER: ADMINISTRATOR.login, TESSERA_PASSWORD: ADMINISTRATOR.password };
  return execFileSync(process.env.TESSERA_BIN, [...command, `--timeout=${TIMEOUT_MS / 1000}`], { env, encoding: "utf8", stdio: "pipe" });
}

const keysWith = (expected, value) => Object.keys(expected).filter((key) => expected[key] === value).sort();
const texts = async (selector) => (await page.locator(selector).allTextContents()).map((text) => text.trim());

test("every token has one state", async () => {
  const listed = JSON.parse(tessera("token", "list", "--json"));
  assert.deepEqual(Object.fromEntries(listed.map(({ serial, state }) => [serial, state])), tokenStates);
  const exported = tessera("token", "export").trim().split("\r\n").slice(1).map((line) => line.split(","));
  assert.deepEqual(Object.fromEntries(exported.map((cells) => [cells[0], cells.at(-1)])), tokenStates);
  for (const [state, label] of Object.entries(TOKEN_LABELS)) {
    const serials = keysWith(tokenStates, state);
    await page.goto(`${site}/manage/tokens?show=${state}`);
    assert.deepEqual((await texts("td.serial")).sort(), serials, state);
    assert.deepEqual(await texts("td .state"), serials.map(() => label));
    assert.deepEqual(await texts(".chip[aria-current]"), [`${label} ${serials.length}`]);

    await page.locator("a.whole").first().click();
    await page.locator("#token").waitFor();
    assert.deepEqual(await texts("#token .note h3"), ["ready", "unused"].includes(state) ? [] : [label]);
    assert.deepEqual((await texts("td.serial")).sort(), serials, "the list keeps its filter");
    if (state === "suspended") assert.match(await page.locator("#token h2").innerText(), /^user\d+ \(former user\)$/);
    if (state === "not_yet_valid") assert.match(await page.locator("#token").innerText(), /Valid from/);
  }
});

test("every user has one status", async () => {
  const { users: listed, counts } = JSON.parse(tessera("user", "status", "--json"));
  assert.deepEqual(Object.fromEntries(listed.map(({ username, status }) => [username, status])), userStatuses);
  const csv = await (await context.request.get(`${site}/manage/users?outform=csv`)).text();
  const rows = csv.trim().split("\r\n").slice(1).map((line) => JSON.parse(`[${line}]`));
  assert.deepEqual(Object.fromEntries(rows.map((cells) => [cells[0], cells[4]])), userStatuses);

  await page.goto(`${site}/manage/?wait=true`);
  const dashboard = await page.getByRole("main").innerText();
  assert.ok(dashboard.includes(`${tokenHolders} of ${users.length} users`), dashboard);
  for (const [status, label] of Object.entries(USER_LABELS)) {
    const logins = keysWith(userStatuses, status);
    assert.equal(counts[status], logins.length);
    assert.ok(dashboard.includes(`${logins.length} ${label.toLowerCase()}`), status);
    await page.goto(`${site}/manage/users?status=${status}`);
    assert.deepEqual((await texts("td:nth-child(2)")).sort(), logins.map((login) => `${login}@${REALM}`));
    assert.deepEqual(await texts("td .state"), logins.map(() => label));
    assert.deepEqual(await texts(".chip[aria-current]"), [`${label} ${logins.length}`]);
    assert.match(tessera("user", "show", logins[0], "--realm", REALM), new RegExp(`^status\\s+${status}\\. `, "m"));
  }
});

test("a user's page agrees with both lists", async () => {
  for (const [login, status] of Object.entries(userStatuses)) {
    assert.equal((await cluster.call("/admin/why", { user: login, realm: REALM })).status, status, login);
    await page.goto(`${site}/manage/users/${REALM}/${login}`);
    assert.deepEqual(await texts("#state .state"), [USER_LABELS[status]], login);
    const serials = (await texts(".items p.soft")).map((text) => text.split(", ").at(-1));
    assert.deepEqual(await texts(".items .state"), serials.map((serial) => TOKEN_LABELS[tokenStates[serial]]), login);
    if (status === "invited") assert.match(await page.getByRole("main").innerText(), /Its link expires on/, login);
  }
});

test("a token whose owner's ID has passed on unnoticed is suspended wherever its row is shown", async () => {
  const [{ id, login }] = users;
  await importUsers(users.with(0, { id, login: "unnoticed" }));
  const { users: listed } = JSON.parse(tessera("user", "status", "--json"));
  assert.equal(listed.find(({ username }) => username === "unnoticed").status, "disabled");
  await page.goto(`${site}/manage/users/${REALM}/unnoticed`);
  assert.deepEqual(await texts("#state .state, .items .state"), ["Disabled", "Suspended"]);
  await page.goto(`${site}/manage/tokens/T${id}-0?q=/:suspended:/`);
  assert.deepEqual(await texts("tr[aria-selected] .state, #token h2, #token .note h3"), ["Suspended", `${login} (former user)`, "Suspended"]);
});
