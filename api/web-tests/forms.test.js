// Submits each generated form empty, invalid, twice, stale, with each field cleared, and with the node stopped, and
// compares what the page says with what the API returns. The tests of a form build on each other.

import assert from "node:assert/strict";
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { agePage, createContext, openBrowser, openPage } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures, REALM } from "./harness/fixtures.js";
import { startMailServer } from "./harness/mailbox.js";

const SOURCE = join(import.meta.dirname, "../web/src");
const GENERATED_FORM = /(editor|Editor::open\([\w.]+\))\s*\.form\(/g;

const cluster = await Cluster.start();
await new Fixtures(cluster).createRealm();
await cluster.call("/system/setConfig", { "selfservice.url": "https://login.example.com" });
const [users, otherUsers] = ["users", "other-users"].map((name) => join(cluster.dir, name));
for (const file of [users, otherUsers]) writeFileSync(file, "erna:x:1:1:Erna:/:/\n");

const mail = await startMailServer();
const site = cluster.nodes[0].http;
const browser = await openBrowser(cluster);
const context = await createContext(browser, { cookies: cluster.cookies });
const { page, errors } = await openPage(context);
const admin = new Administrator(page);
after(async () => {
  await browser.close();
  await cluster.stop();
  mail.stop();
});

const withoutVersions = (value) => JSON.stringify(value, (key, member) => (key === "version" ? undefined : member));
const findIn = (path, list, name) => async () => (await cluster.call(path))[list].find((one) => one.name === name);
const application = (name, type, fields, invalid) => ({
  source: "admin/applications/editor.rs",
  create: "applications?ask=create", identity: { name, type }, edit: `applications/${name}?ask=edit`, fields, invalid,
  read: findIn("/system/getApplications", "applications", name),
  write: (values) => cluster.call("/system/setApplication", { name, ...values }),
});
const settings = async (keys) => Object.entries(await cluster.call("/system/getConfig")).filter(([key]) => keys.includes(key));
const withoutPrefix = (values) => Object.fromEntries(Object.entries(values).map(([name, value]) => [name.replace("set:", ""), value]));

/**
 * `fields` are typed into the form, and each value can be found in what `read` returns. `write` stores them through the
 * API. `concurrent` makes the other administrator's change, and `required` lists the fields that cannot be cleared.
 */
const FORMS = {
  "API application": {
    ...application("wiki", "api", { address: "192.0.2.50" }, { address: "wiki.example" }),
    concurrent: () => cluster.call("/system/setApplication", { name: "wiki", address: "192.0.2.51" }),
  },
  "RADIUS application": {
    ...application("vpn", "radius", { address: "192.0.2.10" }, { address: "vpn.example" }),
    required: ["address"],
    concurrent: () => cluster.call("/system/setRadiusClient", { name: "vpn", address: "192.0.2.11" }),
  },
  "OpenID Connect application": {
    ...application("grafana", "oidc", {
      redirect_uris: "https://grafana.example.com/login", logout_uris: "https://grafana.example.com/bye", token_lifetime: "777",
    }, { token_lifetime: "soon" }),
    required: ["redirect_uris"],
    concurrent: () => cluster.call("/system/setApplication", { name: "grafana", refresh_tokens: "1" }),
  },
  "SAML application": {
    ...application("cloud", "saml", { entity_id: "urn:cloud", acs_urls: "https://cloud.example.com/acs", attributes: "groups=memberOf" }, { attributes: "mail" }),
    required: ["entity_id", "acs_urls"],
    concurrent: () => cluster.call("/system/setApplication", { name: "cloud", name_id: "login" }),
  },
  "RADIUS client": {
    source: "admin/applications/radius_client.rs",
    create: "applications?ask=client", identity: { name: "switch" }, edit: "applications/switch?ask=client&id=switch",
    fields: { address: "192.0.2.20", nas_identifier: "floor-3" }, invalid: { nas_identifier: "floor-*" }, required: ["address"],
    read: findIn("/system/getRadiusClients", "clients", "switch"),
    write: (values) => cluster.call("/system/setRadiusClient", { name: "switch", ...values }),
    concurrent: () => cluster.call("/system/setRadiusClient", { name: "switch", record_accounting: "1" }),
  },
  "event sink": {
    source: "admin/sinks.rs",
    create: "sinks?ask=create", identity: { name: "siem" }, edit: "sinks?ask=edit&about=siem",
    fields: { url: `${site}/hook`, types: "sink.test", realms: REALM, batch_size: "777" }, invalid: { batch_size: "many" }, required: ["url"],
    // A paused sink sends nothing.
    prepare: () => page.getByLabel("Deliver events").uncheck(),
    read: async () => {
      const [sink] = await cluster.call("/system/getSinks");
      return sink && [sink.url, sink.types, sink.realms, sink.batch_size];
    },
    write: (values) => cluster.call("/system/setSink", { name: "siem", ...values }),
    concurrent: () => cluster.call("/system/setSink", { name: "siem", batch_size: "5" }),
  },
  "mail server": {
    source: "admin/providers/form.rs",
    // The page that adds a provider has the same name.
    create: "messages/email/new", identity: { name: "new" }, edit: "messages/email/~new",
    fields: { SMTP_SERVER: "localhost", EMAIL_FROM: "otp@corp.example", EMAIL_SUBJECT: "Your code", SMTP_PORT: String(mail.port) },
    invalid: { SMTP_PORT: "58x" }, required: ["SMTP_SERVER", "EMAIL_FROM"],
    read: async () => (await cluster.call("/system/getProvider", { type: "email" })).new,
    write: (values, timeout = "5") => cluster.call("/system/setProvider", {
      type: "email", name: "new", class: "SMTPEmailProvider", timeout, config: JSON.stringify(values),
    }),
    concurrent() { return this.write(this.fields, "9"); },
  },
  resolver: {
    source: "admin/resolvers/edit.rs",
    create: "stores/new?kind=passwd", edit: "stores/files",
    fields: { fileName: users }, invalid: { fileName: join(cluster.dir, "nothing") }, required: ["fileName"],
    async prepare() {
      await admin.press("Test");
      await admin.expectText("Connected.");
      await page.getByLabel("Realm", { exact: true }).selectOption({ label: "New realm" });
      await admin.fill("Name of the new realm", "works");
    },
    read: async () => (await cluster.call("/system/getResolvers")).files && cluster.call("/system/getResolver", { resolver: "files" }),
    write: (values) => cluster.call("/system/setResolver", { name: "files", previous_name: "files", type: "passwdresolver", ...values }),
    concurrent() { return this.write({ fileName: otherUsers }); },
  },
  settings: {
    source: "admin/settings/view.rs",
    edit: "settings",
    fields: { "set:DefaultMaxFailCount": "77", "set:RADIUS_NAS_IDENTIFIER": "tessera-1" }, invalid: { "set:DefaultMaxFailCount": "many" },
    read: () => settings(["DefaultMaxFailCount", "RADIUS_NAS_IDENTIFIER"]),
    write: (values) => cluster.call("/system/setConfig", withoutPrefix(values)),
    // Only changed fields are saved, so only a change of the same field is a conflict.
    staleFields: { "set:DefaultMaxFailCount": "9" },
    concurrent: () => cluster.call("/system/setConfig", { DefaultMaxFailCount: "8" }),
  },
};
/** Forms without fields, which have a test of their own below. */
const BUTTONS = ["admin/applications/connection.rs"];

const control = (name, tab = page) => tab.locator(`main [name="${name}"]:not([type=hidden])`);
const controlNames = () => page.locator("main :is(input:not([type=hidden]), select, textarea)").evaluateAll((all) => all.map((one) => one.getAttribute("name")));
const stored = async (form) => withoutVersions(await form.read()) ?? "";
const isRefused = async () => (await page.locator("main :is([role=alert], #end .note.stop)").count()) > 0;
const saveButton = (tab = page) => tab.getByRole("button", { name: /^(Save|Test$)/ }).first();

async function open(path, values = {}, tab = page) {
  await tab.goto(`${site}/manage/${path}`);
  await type(values, tab);
}

/** Also turns off the browser's own validation, to reach the server's. */
async function type(values, tab = page) {
  await tab.evaluate(() => {
    for (const section of document.querySelectorAll("main details")) section.setAttribute("open", "");
    for (const form of document.forms) form.noValidate = true;
  });
  for (const [name, value] of Object.entries(values)) {
    await (name === "type" ? control(name, tab).selectOption(value) : control(name, tab).fill(value));
  }
}

/** Presses a button, confirms a preview if one follows, and returns the last request. */
async function submit(button = saveButton()) {
  const isPartial = (await button.getAttribute("data-end")) !== null;
  const [request] = await Promise.all([
    page.waitForRequest((sent) => sent.method() === "POST"),
    isPartial ? page.locator("#end .note").waitFor() : page.waitForEvent("load"),
    button.click(),
  ]);
  return (await page.locator(".impact").count()) > 0 ? submit() : request;
}

/** Sends a request again to another node, as a reload or a double click may, and checks that it has the same result. */
async function assertRepeats(request) {
  const headers = { "Content-Type": request.headers()["content-type"] };
  const reply = await context.request.post(request.url().replace(site, cluster.nodes.at(-1).http), { headers, data: request.postDataBuffer() });
  const text = await reply.text();
  assert.doesNotMatch(text, /role="alert"/);
  assert.equal(new URL(reply.url()).pathname, new URL(page.url()).pathname);
  for (const secret of await page.locator(".secret").allInnerTexts()) assert.ok(text.includes(secret), "shows the same secret");
}

test("every generated form is on the list", () => {
  const count = (pattern) => globSync("**/*.rs", { cwd: SOURCE }).sort()
    .map((file) => `${file} ${readFileSync(join(SOURCE, file), "utf8").match(pattern)?.length ?? 0}`).filter((line) => !line.endsWith(" 0"));
  const tested = new Set([...Object.values(FORMS).map(({ source }) => source), ...BUTTONS]);
  assert.deepEqual(count(GENERATED_FORM), [...tested].sort().map((file) => `${file} 1`));
});

for (const [title, form] of Object.entries(FORMS)) {
  if (form.create) {
    test(`${title}: a form that is empty or has only a name is refused, and keeps its fields`, async () => {
      for (const values of form.required ? [{}, form.identity] : [{}]) {
        await open(form.create, values);
        const before = await controlNames();
        await submit();
        assert.ok(await isRefused());
        assert.deepEqual(await controlNames(), before);
        assert.equal(await form.read(), undefined);
      }
    });
  }

  test(`${title}: a repeated submission repeats its result`, async () => {
    await open(form.create ?? form.edit, { ...form.identity, ...form.fields });
    await form.prepare?.();
    const request = await submit();
    assert.equal(await isRefused(), false);
    const saved = await stored(form);
    for (const value of Object.values(form.fields)) assert.ok(saved.includes(value), `${value} in ${saved}`);
    await assertRepeats(request);
    assert.equal(await stored(form), saved);
  });

  test(`${title}: invalid input is refused and kept`, async () => {
    const before = await stored(form);
    await open(form.edit, form.invalid);
    await submit();
    assert.ok(await isRefused());
    for (const [name, value] of Object.entries({ ...form.fields, ...form.invalid })) assert.equal(await control(name).inputValue(), value);
    assert.equal(await stored(form), before);
  });

  test(`${title}: a cleared field is removed, or the form says that it is required`, async () => {
    for (const [name, value] of Object.entries(form.fields)) {
      await open(form.edit, { [name]: "" });
      await submit();
      const isRequired = form.required?.includes(name) ?? false;
      assert.deepEqual([await isRefused(), (await stored(form)).includes(value)], [isRequired, isRequired], name);
      if (!isRequired) await form.write(form.fields);
    }
  });

  test(`${title}: a stale form does not undo a newer change`, async () => {
    await open(form.edit, form.staleFields);
    await form.concurrent();
    const newer = await stored(form);
    await submit();
    await admin.expectText(/has changed since you loaded it|in the meantime/);
    if (!form.staleFields) await submit();
    assert.ok(await isRefused());
    assert.equal(await stored(form), newer);
  });
}

test("a confirmation names what was stored", async () => {
  await open("applications/wiki?ask=edit", { address: "192.0.2.77/24" });
  await submit();
  await admin.expectText("wiki saved · Addresses: 192.0.2.0/24");
});

test("Add a key adds one key, however often it is sent", async () => {
  await open("applications/wiki");
  await assertRepeats(await submit(page.getByRole("button", { name: "Add a key" })));
  assert.equal((await FORMS["API application"].read()).keys.length, 1);
});

test("a double click sends a form once", async () => {
  await open("applications/wiki");
  const sent = [];
  await page.route("**/applications/wiki*", (route) => route.fulfill({ status: 204 }).then(() => sent.push(route.request().method())));
  for (const label of ["Add a key", "Add a key"]) await page.getByRole("button", { name: label }).click();
  await page.unrouteAll({ behavior: "wait" });
  assert.deepEqual(sent, ["POST"]);
});

test("Test shows why it did not run, and Enter in its field does not save", async () => {
  const form = FORMS["mail server"];
  await form.write({ ...form.fields, SMTP_USER: "otp", SMTP_PASSWORD: "geheim" });
  const before = await stored(form);
  await open("messages");
  await admin.press("new$");
  await page.waitForURL("**/~new");
  const cases = {
    "Port: expected": { SMTP_PORT: "70000" },
    "Timeout (seconds): expected": { timeout: "5s" },
    "passwords must be entered again": { SMTP_SERVER: "127.0.0.1" },
  };
  for (const [message, values] of Object.entries(cases)) {
    await open(form.edit, { ...values, to: "alice@example.com" });
    await page.keyboard.press("Enter");
    await page.locator("#tested [role=alert]").getByText(message).waitFor();
  }
  assert.equal(await stored(form), before);
});

test("settings store an empty value that has a meaning, and keep the changes of others after a refusal", async () => {
  const read = async (key) => (await cluster.call("/system/getConfig"))[key];
  await open("settings", { "set:EmailChallengeValidityTime": "", "set:DefaultCountWindow": "many" });
  await cluster.call("/system/setConfig", { DefaultSyncWindow: "555" });
  await submit();
  await type({ "set:DefaultCountWindow": "10" });
  await submit();
  await admin.expectText("changed from 600 to empty");
  assert.deepEqual([await read("EmailChallengeValidityTime"), await read("DefaultSyncWindow")], ["", "555"]);
  await submit(page.getByRole("button", { name: "Undo" }));
  assert.equal(await read("EmailChallengeValidityTime"), "600");
  assert.deepEqual(errors, []);
});

test("a stale page brings back neither self-enrollment nor a role", async () => {
  const isOn = async () => "self_enrollment" in (await cluster.call("/system/getPolicy"));
  await cluster.call("/system/setSelfEnrollment", { enabled: "1" });
  assert.equal(await isOn(), true);
  await open("self-service");
  await cluster.call("/system/setSelfEnrollment", { enabled: "0" });
  await submit();
  await admin.expectText(/changed since the form was loaded/i);
  assert.equal(await control("enabled").isChecked(), false);
  await submit();
  await admin.expectText("Self-service saved");
  assert.equal(await isOn(), false);

  await cluster.call("/admins/add", { username: "eve", password: "eve's own password", role: "auditor" });
  await open("administrators?ask=role&username=eve");
  await cluster.call("/admins/roles/remove", { username: "eve" });
  const before = await cluster.call("/system/getPolicy");
  await submit();
  await admin.expectText(/changed since the form was loaded/i);
  assert.equal(await saveButton().count(), 0, "the dialog still offers the old role");
  assert.deepEqual(await cluster.call("/system/getPolicy"), before);
});

test("while its node is stopped, a form says so, keeps its input and saves nothing", async () => {
  const forms = Object.values(FORMS);
  const [before, tabs] = [await Promise.all(forms.map(stored)), []];
  for (const form of forms) {
    const tab = await context.newPage();
    await open(form.edit, form.fields, tab);
    tabs.push(tab);
  }
  await cluster.kill(cluster.nodes[0]);
  for (const tab of tabs) {
    await agePage(tab);
    await saveButton(tab).click();
    await tab.locator("#failure").waitFor();
    for (const [name, value] of Object.entries(forms[tabs.indexOf(tab)].fields)) assert.equal(await control(name, tab).inputValue(), value);
    await tab.close();
  }
  await cluster.restart(cluster.nodes[0]);
  assert.deepEqual(await Promise.all(forms.map(stored)), before);
});
