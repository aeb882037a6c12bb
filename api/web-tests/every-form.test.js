// Submits each hand-written form with its node out of reach, empty, invalid, twice, with each optional field cleared and
// stale, and compares what the page says with what the API returns. `forms.test.js` does so for the generated forms.
//
// The forms are listed in `forms/`. Their functions get an `id`, which names a user and whatever `given` creates.
//
//   source           the file that renders the form
//   given, at        create what the form is about, and return the path of its page
//   prepare, via     act on that page, and press the buttons that lead to the form
//   fields, press    the valid input, and the button
//   says, holds      what the page then says, and what the API then confirms, unless the form `storesNothing`
//   invalid          input that is refused; so is an empty form, unless it `mayBeEmpty`
//   optional, read   fields that can be cleared, with the text that `read` returns while they are set
//   meanwhile        another person's change, which the form must not undo; it refuses, or says `whenStale`
//   again            the refusal of a replayed request, if it cannot repeat its result
//   issuesAnew       a replayed request counts as a new one, as it does for a login
//   testedIn         the file that tests a form which needs a device, an application or its own session

import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, test } from "node:test";

import { adminForms } from "./forms/admin.js";
import { portalForms } from "./forms/portal.js";
import { agePage, createContext, openBrowser } from "./harness/browser.js";
import { Cluster } from "./harness/cluster.js";
import { Fixtures } from "./harness/fixtures.js";
import { startMailbox } from "./harness/mailbox.js";
import { RIGHTS, User } from "./harness/user.js";

const SOURCE = join(import.meta.dirname, "../web/src");
const FORM = /\bForm\s*\{\s*action|method="post"|(?:viewer|ctx)\s*\.form\(/g;
/** The files that render other files' forms. */
const HELPERS = ["admin/context.rs", "admin/forms.rs", "components/form.rs"];

const cluster = await Cluster.start();
const fixtures = new Fixtures(cluster);
const FORMS = { ...portalForms(cluster, fixtures), ...adminForms(cluster, fixtures) };
await fixtures.createRealm(2 * Object.keys(FORMS).length);
await fixtures.setPolicy("portal", "selfservice", `${RIGHTS}, enrollHMAC, setMOTPPIN`);
await fixtures.setPolicy("push", "enrollment", "push_app=privacyidea");
await fixtures.setPolicy("pairing", "authentication", `pushtoken_pairing_callback_url=${cluster.nodes[0].http}/ttype/push`);
const mail = await startMailbox(cluster);
await cluster.call("/system/setConfig", {
  "selfservice.url": cluster.nodes[0].http, "protection.gateways": "10.0.0.0/8", "protection.spraying_users": 2,
});
const browser = await openBrowser(cluster);
const adminPage = await (await createContext(browser, { cookies: cluster.cookies })).newPage();
const user = new User(await (await createContext(browser)).newPage(), cluster.nodes[0].http);
after(async () => {
  await browser.close();
  await cluster.stop();
  mail.stop();
});

/** Everything that a form can change, apart from what a mere attempt does. */
async function everything() {
  const paths = ["/system/config/export", "/admin/show", "/admins/list", "/admins/keys", "/system/getBlockedSources"];
  const all = await Promise.all(paths.map((path) => cluster.call(path)));
  return JSON.stringify(all, (key, value) => (/FailCount|Last|TokenInfo/.test(key) ? undefined : value), 1);
}

class Run {
  id = fixtures.nextUser().login;

  constructor(form) {
    this.form = form;
    this.page = form.isPortal ? user.page : adminPage;
  }

  async setUp() {
    const { form, id } = this;
    await form.given?.(id);
    if (form.isPortal) await (form.signIn ? user.signInDirectly(id, form.signIn(id)) : this.page.context().clearCookies());
    const path = await form.at(id);
    this.url = form.isPortal ? user.site + path : `${cluster.nodes[0].http}/manage/${path}`;
    await this.open();
    return this;
  }

  async open() {
    await this.page.goto(this.url);
    await this.unfold();
    await this.form.prepare?.(this.page, this.id);
    for (const label of this.form.via ?? []) await this.submit(label);
  }

  /** Also turns off the browser's own validation, to reach the server's. */
  unfold() {
    return this.page.evaluate(() => {
      for (const section of document.querySelectorAll("main details")) section.setAttribute("open", "");
      for (const form of document.forms) form.noValidate = true;
    });
  }

  control(name) {
    return this.page.locator(`main [name="${name}"]:not([type=hidden])`).last();
  }

  /** Sets the values without events, so that no script submits a code or asks for a preview. */
  async type(values) {
    for (const [name, value] of Object.entries(values)) {
      const control = this.control(name);
      if ((await control.getAttribute("type")) === "file") await control.setInputFiles(value || []);
      else await control.evaluate((input, text) => void (input.value = text), value);
    }
  }

  button(label = this.form.press) {
    return this.page.getByRole("button", { name: label, exact: true }).filter({ visible: true }).last();
  }

  /** Presses a button, waits for the result, confirms a preview if one follows, and returns the last request. */
  async submit(label = this.form.press) {
    const { page } = this;
    await page.locator("html").evaluate((root) => {
      root.classList.add("before");
      document.addEventListener("part", () => root.classList.remove("before"));
    });
    const [request] = await Promise.all([page.waitForRequest((sent) => sent.method() === "POST"), this.button(label).click()]);
    if (!(await request.response())?.headers()["content-disposition"]) await page.locator("html.before").waitFor({ state: "detached" });
    await page.waitForLoadState();
    await this.unfold();
    return (await this.button("Save anyway").count()) > 0 ? this.submit("Save anyway") : request;
  }

  text() {
    return this.page.locator("body").innerText();
  }

  async isRefused() {
    const refusals = this.page.locator(":is(main [role=alert], main .problem, #end .note.stop, [data-error], #failure):not(:empty)");
    return (await refusals.count()) > 0 || new URL(this.page.url()).pathname.endsWith("/login");
  }

  async assertRefuses(values) {
    const before = await everything();
    await this.type(values);
    await this.submit();
    assert.ok(await this.isRefused(), `accepts ${JSON.stringify(values)}: ${await this.text()}`);
    assert.equal(await everything(), before);
    for (const [name, value] of Object.entries(values).filter(([key, text]) => text && !/pass|pin|again|otp|code|second|file|license/.test(key))) {
      assert.equal(await this.control(name).inputValue(), value, `forgets ${name}`);
    }
  }

  async assertSaved() {
    await this.page.getByText(this.form.says).filter({ visible: true }).first().waitFor({ timeout: 5000 }).catch(async () => assert.fail(await this.text()));
    await this.form.settle?.(this.id, this.page);
    assert.ok(this.form.storesNothing || (await this.form.holds(this.id)), `the API contradicts: ${await this.text()}`);
  }
}

async function keepsItsInputWithoutANode(run, values) {
  const { page } = run;
  await run.type(values);
  await page.route("**", (route) => route.abort("connectionrefused"));
  await agePage(page);
  await run.button().click();
  await page.locator("#failure, #progress p:first-of-type:not(:empty)").waitFor();
  // A page that polls may have a request in the handler, which must end before the next one is sent.
  await page.unrouteAll({ behavior: "wait" });
  for (const [name, value] of Object.entries(values)) if (!value.buffer) assert.equal(await run.control(name).inputValue(), value);
}

/** Sends a request again to another node, as a browser without scripts may. */
async function repeats({ form, page }, request) {
  const [before, headers] = [await everything(), await request.allHeaders()];
  const reply = await page.request.post(request.url().replace(/\/\/[^/]*/, `//${new URL(cluster.nodes.at(-1).http).host}`), {
    headers: { "Content-Type": headers["content-type"], Cookie: headers.cookie ?? "" }, data: request.postDataBuffer(),
  });
  const text = await reply.text();
  assert.equal(await everything(), before);
  const refusal = text.match(/(?:role="alert"[^>]*>|data-error=")(.{20,400})/)?.[1];
  if (refusal) assert.match(refusal, form.again ?? /^$/);
  for (const secret of await page.locator(".secret").allInnerTexts()) assert.ok(refusal || text.includes(secret), "shows another secret");
}

test("every form is on a list", () => {
  const listed = Object.groupBy(Object.values(FORMS), ({ source }) => source);
  for (const file of globSync("**/*.rs", { cwd: SOURCE }).filter((name) => !HELPERS.includes(name))) {
    const forms = readFileSync(join(SOURCE, file), "utf8").match(FORM) ?? [];
    assert.ok(forms.length <= (listed[file]?.length ?? 0), `generate the new form of ${file} with admin/forms.rs, or list it in forms/`);
  }
  for (const { source, testedIn = "forms" } of Object.values(FORMS)) {
    assert.ok(existsSync(join(SOURCE, source)) && existsSync(join(import.meta.dirname, testedIn)), source);
  }
});

for (const [title, form] of Object.entries(FORMS).filter(([, { testedIn }]) => !testedIn)) {
  test(title, async (context) => {
    context.after(() => Promise.all([adminPage, user.page].map((page) => page.unroute("**"))));
    const run = await new Run(form).setUp();
    const values = form.fields?.(run.id) ?? {};
    if (form.fields && !form.mayBeEmpty && !form.optional && !form.issuesAnew) {
      await run.assertRefuses(Object.fromEntries(Object.keys(values).map((name) => [name, ""])));
      await run.open();
    }
    if (form.invalid) await run.assertRefuses({ ...values, ...form.invalid });
    // No page can give a browser its file back.
    if (form.invalid && form.via) await run.open();

    await keepsItsInputWithoutANode(run, values);
    const request = await run.submit();
    if (form.downloads) return assert.match((await request.response()).headers()["content-disposition"], /attachment/);
    await run.assertSaved();
    if (!form.issuesAnew && request.postDataBuffer() && !request.headers()["content-type"].includes("multipart")) await repeats(run, request);

    for (const [name, text] of Object.entries(form.optional ?? {})) {
      assert.ok(JSON.stringify(await form.read(run.id)).includes(text), `${name} is not stored`);
      await run.open();
      await run.type({ [name]: "" });
      await run.submit();
      assert.deepEqual([await run.isRefused(), JSON.stringify(await form.read(run.id)).includes(text)], [false, false], name);
    }

    if (!form.meanwhile) return;
    const stale = await new Run(form).setUp();
    await form.meanwhile(stale.id);
    const newer = await everything();
    await stale.type(form.fields?.(stale.id) ?? {});
    await stale.submit();
    assert.ok(form.whenStale?.test(await stale.text()) ?? (await stale.isRefused()), await stale.text());
    assert.equal(await everything(), newer);
  });
}
