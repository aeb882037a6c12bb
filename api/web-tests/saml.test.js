// Signs in to mod_auth_mellon, SimpleSAMLphp and pysaml2, and has independent tools check the XML.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { after, test } from "node:test";

import { createContext, openBrowser, openPage, plugInKey } from "./harness/browser.js";
import { ADMINISTRATOR, Cluster } from "./harness/cluster.js";
import { codeNow } from "./harness/code.js";
import { startRealm } from "./harness/directory.js";
import { codeBlock, startApache } from "./harness/examples.js";
import { Fixtures, REALM } from "./harness/fixtures.js";
import { reservePorts } from "./harness/ports.js";
import { readAssertions, startPysaml2, startSimpleSamlPhp, validate, verify } from "./harness/saml.js";
import { User } from "./harness/user.js";

const GUIDE = "docs/guides/saml.md";
const MULTI_FACTOR = "https://refeds.org/profile/mfa";

const cluster = await Cluster.start({ nodes: 1 });
await cluster.useTls();
const fixtures = new Fixtures(cluster);
const servers = [await startRealm(cluster, { staff: ["ada", "bob", "eve"] })];
await fixtures.setPolicy("portal", "selfservice", "enrollFIDO2");
await fixtures.setPolicy("verification", "authentication", "fido2_user_verification_requirement=required");
await cluster.call("/system/setDefaultRealm", { realm: REALM });

const issuer = cluster.nodes[0].http.replace("127.0.0.1", "localhost");
const port = await reservePorts(3);
// For the browser, localhost and 127.0.0.1 are different sites, so the rules for cross-site cookies apply.
const [mellon, php, python] = [`https://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`, `http://127.0.0.1:${port + 2}`];
const sites = { "https://otp.example.com": issuer, "https://wiki.example.com": mellon };
const [metadata, certificate] = ["tessera.xml", "tessera.pem"].map((name) => join(cluster.dir, name));
shell(codeBlock(GUIDE, "sh", sites));
const echo = (name) => `<!--#echo var='${name}' -->`;
const page = JSON.stringify({ id: echo("REMOTE_USER"), username: echo("MELLON_username"), groups: echo("MELLON_groups") });
const directives = codeBlock(GUIDE, "apache", { "https://wiki.example.com": mellon, "/etc/apache2": "${root}" });
servers.push(
  await startApache(cluster, port, ["auth_mellon", directives], { page, "tessera.xml": readFileSync(metadata), "mellon.key": shell("openssl genrsa 2048") }),
  await startSimpleSamlPhp(cluster.dir, port + 1, metadata),
  await startPysaml2(port + 2, metadata),
);
const browser = await openBrowser(cluster);
after(async () => {
  await browser.close();
  await Promise.all([...servers, cluster].map((server) => server.stop()));
});

/** Runs commands as the administrator, and returns their output. */
function shell(commands) {
  const env = {
    ...process.env, TESSERA_URL: cluster.nodes[0].http, TESSERA_CA: cluster.tls.caFile, CURL_CA_BUNDLE: cluster.tls.caFile,
    TESSERA_USER: ADMINISTRATOR.login, TESSERA_PASSWORD: ADMINISTRATOR.password,
  };
  return execFileSync("sh", ["-ec", `tessera() { "$TESSERA_BIN" "$@"; }\n${commands}`], { env, cwd: cluster.dir, encoding: "utf8", stdio: "pipe" });
}

async function newUser() {
  const { page } = await openPage(await createContext(browser));
  return new User(page, issuer);
}

async function enterPassword(user, login, password = `${login}-password`) {
  await user.fill("Username", login);
  await user.fill(/^Password/, password);
  await user.press("Sign in$");
}

/** Returns the JSON that a service shows. */
async function shownAt(user, site) {
  await user.page.waitForURL(`${site}/**`);
  const text = await user.page.innerText("body");
  assert.ok(text.startsWith("{"), [user.page.url(), text, ...servers.map((server) => server.log?.())].join("\n"));
  return JSON.parse(text);
}

test("mod_auth_mellon signs a user in with a passkey alone", async () => {
  const user = await newUser();
  // Otherwise the virtual key would accept the autofill prompt before the button is pressed.
  await user.page.addInitScript(() => window.PublicKeyCredential && (PublicKeyCredential.isConditionalMediationAvailable = undefined));
  await plugInKey(user.page);
  await user.signIn("ada", "ada-password");
  await user.press("Passkey");
  await user.expectText("Setup complete");
  await user.page.context().clearCookies();
  await user.page.goto(`${mellon}/page`);
  await user.press("Use my passkey");
  const { id, ...attributes } = await shownAt(user, mellon);
  assert.deepEqual(attributes, { username: "ada", groups: "staff" });
  assert.match(id, /^[\w-]{20,}$/);
});

test("SimpleSAMLphp is added from its metadata, and its user sets up a token on the way", async () => {
  shell(`curl -fsSo php.xml ${php}/simplesaml/module.php/saml/sp/metadata.php/sp
    tessera app add php --type saml --metadata php.xml --name-id email --claim-email --attribute email=urn:oid:0.9.2342.19200300.100.1.3`);
  await fixtures.setPolicy("portal", "selfservice", "enrollFIDO2, enrollTOTP");
  const user = await newUser();
  await user.page.goto(`${php}/page.php`);
  await enterPassword(user, "bob");
  await user.press("Authenticator app");
  await user.setUpPhone();
  const shown = await shownAt(user, php);
  assert.match(shown.id, /^bob@/);
  assert.deepEqual([shown.username, shown["urn:oid:0.9.2342.19200300.100.1.3"], shown.groups], [["bob"], [shown.id], undefined]);

  await user.page.context().clearCookies({ domain: "127.0.0.1" });
  await user.page.goto(`${php}/page.php?force`);
  await user.expectText("Sign in to php");
});

test("pysaml2 posts its request, takes a link, and shares the session until the sign-out", async () => {
  shell(`tessera app add python --type saml --entity-id urn:pysaml2 --acs-url ${python}/acs`);
  const [user, seed] = [await newUser(), await fixtures.enroll("totp", "EVE", "eve")];
  await user.page.goto(python);
  await user.expectText("Sign in to python");
  await enterPassword(user, "eve");
  await user.enterCode(codeNow(seed));
  const { id, context, state, username } = await shownAt(user, python);
  assert.deepEqual([id.length, context, state, username], [32, MULTI_FACTOR, ["a&b"], ["eve"]]);

  await user.page.goto(`${issuer}/saml/sso?app=python`);
  // Any program could listen at an address without https.
  await user.press("Continue");
  assert.equal((await shownAt(user, python)).id, id);
  await user.page.goto(`${mellon}/page`);
  await user.expectText('"eve"');

  await user.page.goto(`${issuer}/oidc/logout`);
  await user.press("Sign out");
  await user.expectText("signed out");
  await user.page.goto(`${issuer}/saml/sso?app=wiki`);
  await user.expectText("Sign in to wiki");
});

test("an exported configuration applies without a change", () => {
  shell("tessera config export >before.toml; tessera config apply before.toml; tessera config export >after.toml; cmp before.toml after.toml");
  assert.match(readFileSync(join(cluster.dir, "after.toml"), "utf8"), /entity_id = "urn:simplesamlphp"/);
});

const PIECES = [..."<>&\"' \t\n\r=;#%/\\aZ9ßé名\u0085\u2028\ufffd😀", "\r\n", "]]>", "<!--", "-->", "&amp;", "&#xD;", "</saml:AttributeValue>", "<?x?>", "e\u0301"];

/** The directory trims its values, so they have a letter at each end. */
function arbitrary(seed) {
  const [length, ...choices] = createHash("sha256").update(seed).digest();
  return `a${choices.slice(0, length % 24).map((choice) => PIECES[choice % PIECES.length]).join("")}z`;
}

test("arbitrary names and groups arrive unchanged, in signed and valid XML", async () => {
  const Database = join(cluster.dir, "users.db");
  using users = new DatabaseSync(Database);
  // The hash is that of `stolen`, from crypt(3).
  users.exec(`CREATE TABLE users (id, login, hash, given, family, mail, teams);
    INSERT INTO users VALUES ('1001', 'zoe', 'ab0zLCrnwq.LQ', '', '', 'zoe@example.com', '')`);
  const Map = JSON.stringify({ userid: "id", username: "login", password: "hash", givenname: "given", surname: "family", email: "mail", groups: "teams" });
  await cluster.call("/system/setResolver", { name: "table", type: "sqlresolver", Driver: "sqlite", Database, Password: "", Table: "users", Map });
  await cluster.call("/system/setRealm", { realm: "table", resolvers: "useridresolver.SQLIdResolver.IdResolver.table" });
  shell(`tessera app add any --type saml --realm table --entity-id 'urn:<a>&"' --acs-url "https://any.invalid/?a&b='" \
    --name-id email --claim-email --claim-groups '*' --attribute 'groups=urn:<&">'`);
  const seed = Buffer.from("12345678901234567890");
  await cluster.call("/admin/init", { type: "totp", otpkey: seed.toString("hex"), user: "zoe", realm: "table" });
  const [user, link] = [await newUser(), `${issuer}/saml/sso?app=any`];
  await user.page.route("https://any.invalid/**", (route) => route.fulfill({ body: "{}" }));
  await user.page.goto(link);
  await enterPassword(user, "zoe", "stolen");
  await user.enterCode(codeNow(seed));
  await shownAt(user, "https://any.invalid");

  const cookie = (await user.page.context().cookies(issuer)).map(({ name, value }) => `${name}=${value}`).join("; ");
  const [files, expected] = [[], []];
  for (let round = 0; round < 50; round++) {
    const [given, family, mail, ...groups] = [0, 1, 2, 3, 4].map((field) => `${field}${arbitrary(`${round} ${field}`)}`);
    // XML has no way to write the last group.
    users.prepare("UPDATE users SET given = ?, family = ?, mail = ?, teams = ?").run(given, family, mail, [...groups, "admins\u0001"].join());
    const form = await (await cluster.fetch(`${issuer}/oidc/authorize?client_id=any&redirect_uri=https://any.invalid/?a%26b=%27`, { headers: { cookie } })).text();
    files.push(join(cluster.dir, `response-${round}.xml`));
    writeFileSync(files.at(-1), form.match(/name="SAMLResponse" value="(.*?)"/)[1], "base64");
    expected.push({ id: mail, username: ["zoe"], name: [`${given} ${family}`], given_name: [given], family_name: [family], email: [mail], 'urn:<&">': groups });
  }
  assert.deepEqual(readAssertions(files), expected);
  validate(cluster.dir, "protocol", files);
  validate(cluster.dir, "metadata", [metadata]);
  for (const element of ["Response", "Assertion"]) verify(certificate, element, files);
  writeFileSync(files[0], readFileSync(files[0], "utf8").replace(">zoe<", ">eve<"));
  for (const element of ["Response", "Assertion"]) assert.throws(() => verify(certificate, element, files));
});
