// Adds SCIM and Entra ID resolvers in the admin UI, against a local stand-in for both.

import assert from "node:assert/strict";
import { after, test } from "node:test";

import { Administrator } from "./harness/administrator.js";
import { openBrowser, openPage, createContext } from "./harness/browser.js";
import { startCloudDirectory } from "./harness/cloud-directory.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { ANY_SIZE } from "./harness/size.js";

const SECRET = "secret-of-the-resolver";
const user = { id: "u1", userName: "anna@example.com", userPrincipalName: "anna@example.com", accountEnabled: true };

const server = await startCloudDirectory({ users: [user], secret: SECRET });
const address = `http://127.0.0.1:${server.address().port}`;

const cluster = await Cluster.start(ANY_SIZE);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await cluster.stop();
  server.close();
});

const KINDS = [
  { name: "scim", title: "SCIM server", secret: "Bearer token or password", fields: { URL: address } },
  {
    name: "entra",
    title: "Microsoft Entra ID",
    secret: "Client secret",
    fields: { GRAPH_URL: address, LOGIN_URL: address, TENANT: "example.com", CLIENT_ID: "app" },
  },
];

for (const { name, title, secret, fields } of KINDS) {
  test(`test, save, edit and use a resolver: ${title}`, async () => {
    const { page, errors } = await openPage(await createContext(browser));
    const admin = new Administrator(page);
    await page.goto(`${cluster.nodes[0].http}/manage/stores/new`);
    await admin.fill("Username", ADMINISTRATOR.login);
    await admin.fill("Password", ADMINISTRATOR.password);
    await admin.press("Sign in");

    await admin.press(title);
    await admin.press("Groups, attributes and network");
    for (const [id, value] of Object.entries(fields)) await page.locator(`#${id}`).fill(value);
    await admin.fill(secret, "wrong");
    await admin.press("Test");
    await admin.expectText("Invalid credentials");
    await admin.fill(secret, SECRET);
    await admin.press("Test again");
    await admin.expectText("Connected.");
    await page.getByRole("cell", { name: user.userName }).waitFor();
    await admin.press("Save");

    await page.goto(`${cluster.nodes[0].http}/manage/stores/${name}`);
    assert.ok(!(await page.content()).includes(SECRET));
    await admin.press("Test");
    await admin.expectText("Connected.");
    await admin.press("Groups, attributes and network");
    await page.locator(`#${Object.keys(fields)[0]}`).fill(`${address}/other`);
    await admin.press("Test again");
    await admin.expectText("Enter the password again");
    assert.deepEqual(errors, []);

    await cluster.call("/system/setRealm", { realm: name, resolvers: `${name}resolver.${name}` });
    const owner = { user: user.userName, realm: name };
    await cluster.call("/admin/init", { ...owner, type: "spass", pin: "1234" });
    for (const isEnabled of [false, true]) {
      Object.assign(user, { active: isEnabled, accountEnabled: isEnabled });
      assert.equal(await cluster.call("/validate/check", { ...owner, pass: "1234" }), isEnabled);
    }

    if (name !== "entra") return;
    user.userType = "Guest";
    assert.equal(await cluster.call("/validate/check", { ...owner, pass: "1234" }), false);
    await page.goto(`${cluster.nodes[0].http}/manage/stores/${name}`);
    await page.getByLabel("Include guests").selectOption("True");
    await admin.press("Test");
    await admin.expectText("Connected.");
    await admin.press("Save");
    assert.equal(await cluster.call("/validate/check", { ...owner, pass: "1234" }), true);
  });
}
