// An OpenLDAP server with test users.

import { execFileSync, spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

import { waitUntil } from "./cluster.js";
import { isListening, reservePorts } from "./ports.js";
import { tool } from "./tools.js";

export const BASE = "ou=people,dc=corp,dc=example";
/** The read-only bind account. */
export const ACCOUNT = { name: "cn=otp,dc=corp,dc=example", password: "nur-lesen" };

const CONFIGURATION = `
include /etc/ldap/schema/core.schema
include /etc/ldap/schema/cosine.schema
include /etc/ldap/schema/inetorgperson.schema
modulepath /usr/lib/ldap
moduleload back_mdb
moduleload memberof
database mdb
maxsize 268435456
suffix "dc=corp,dc=example"
dbnosync
index objectClass,entryUUID eq
index uid,cn,mail,givenName,sn eq,sub
access to attrs=userPassword by anonymous auth by * none
access to * by dn.exact="${ACCOUNT.name}" read by anonymous auth by * none
`;

const entry = (dn, attributes) => [`dn: ${dn}`, ...attributes].join("\n");

const person = ({ login, first, last, groups = [] }) =>
  entry(`uid=${login},${BASE}`, [
    "objectClass: inetOrgPerson", `uid: ${login}`, `cn: ${first} ${last}`, `givenName: ${first}`, `sn: ${last}`,
    `mail: ${login}@corp.example`, `userPassword: ${login}-password`, ...groups.map((group) => `memberOf: ${group}`),
  ]);

/** Starts the server with the given users and returns its address. The server is killed when this process exits. */
export async function startLdapServer(dir, users, { extraEntries = /** @type {string[]} */ ([]), sizeLimit = "unlimited", port = 0 } = {}) {
  const root = join(dir, "directory");
  mkdirSync(join(root, "data"), { recursive: true });
  const configuration = join(root, "slapd.conf");
  const limits = `limits dn.exact="${ACCOUNT.name}" size=500 size.prtotal=${sizeLimit}`;
  writeFileSync(configuration, `${CONFIGURATION}${limits}\ndirectory ${root}/data\n`);
  const entries = [
    entry("dc=corp,dc=example", ["objectClass: dcObject", "objectClass: organization", "o: Corp"]),
    entry(BASE, ["objectClass: organizationalUnit", "ou: people"]),
    entry(ACCOUNT.name, ["objectClass: organizationalRole", "objectClass: simpleSecurityObject", `userPassword: ${ACCOUNT.password}`]),
    ...users.map(person),
    ...extraEntries,
  ];
  execFileSync(tool("slapadd"), ["-q", "-f", configuration], { input: entries.join("\n\n"), stdio: ["pipe", "ignore", "pipe"] });
  port ||= await reservePorts(1);
  const server = spawn(tool("slapd"), ["-d", "0", "-h", `ldap://127.0.0.1:${port}`, "-f", configuration], { stdio: "ignore" });
  process.on("exit", () => server.kill("SIGKILL"));
  await waitUntil("the LDAP server is listening", () => isListening(port));
  return { address: `ldap://127.0.0.1:${port}`, stop: () => server.kill("SIGKILL") };
}

/** Starts a server with the members of `groups`, and connects it as the realm `office`. */
export async function startRealm(cluster, groups) {
  const groupDn = (name) => `cn=${name},${BASE}`;
  const users = Object.entries(groups).flatMap(([name, members]) => members.map((login) => ({ login, first: login, last: "Test", groups: [groupDn(name)] })));
  const extraEntries = Object.entries(groups).map(([name, members]) =>
    [`dn: ${groupDn(name)}`, "objectClass: groupOfNames", `cn: ${name}`, ...members.map((login) => `member: uid=${login},${BASE}`)].join("\n"));
  const directory = await startLdapServer(cluster.dir, users, { extraEntries });
  await cluster.call("/system/setResolver", {
    name: "corp", type: "ldapresolver", LDAPURI: directory.address, LDAPBASE: BASE, BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password,
    LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", USERINFO: '{"username": "uid", "email": "mail"}', UIDTYPE: "entryUUID",
    EnforceTLS: "False", TIMEOUT: "30",
  });
  await cluster.call("/system/setRealm", { realm: "office", resolvers: "useridresolver.LDAPIdResolver.IdResolver.corp" });
  return directory;
}
