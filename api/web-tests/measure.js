// Measures page latency with 100,000 tokens and 10,000 LDAP users. Set TESSERA_BIN to the server binary.

import { Cluster } from "./harness/cluster.js";
import { seedOf } from "./harness/code.js";
import { ACCOUNT, BASE, startLdapServer } from "./harness/directory.js";

const [TOKENS, USERS, REQUESTS] = [100_000, 10_000, 100];
const login = (number) => `u${String(number).padStart(5, "0")}`;
const serial = (number) => `FT${1_000_000 + number}`;

/** Maps each page to a function that returns the URL of its nth request. */
const PAGES = {
  "tokens, all": () => "/manage/tokens",
  "unassigned tokens": () => "/manage/tokens?show=unassigned",
  "search by partial serial": (n) => `/manage/tokens?q=FT10${10 + (n % 90)}`,
  "search by user": (n) => `/manage/tokens?q=Name${17 + n * 50}`,
  "user details": (n) => `/manage/users/office/${login(n * 7)}`,
  "token details": (n) => `/manage/tokens/${serial(n)}`,
  "audit log": () => "/manage/audit",
};

const cluster = await Cluster.start();
const users = Array.from({ length: USERS }, (_, number) => ({ login: login(number), first: "Nico", last: `Name${number}` }));
const directory = await startLdapServer(cluster.dir, users);
await cluster.call("/system/setResolver", {
  name: "corp", type: "ldapresolver", LDAPURI: directory.address, LDAPBASE: BASE, BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password,
  EnforceTLS: "False", UIDTYPE: "entryUUID", TIMEOUT: "5", SIZELIMIT: "500", LOGINNAMEATTRIBUTE: "uid",
  LDAPFILTER: "(&(uid=%s)(objectClass=inetOrgPerson))", LDAPSEARCHFILTER: "(uid=*)(objectClass=inetOrgPerson)",
  USERINFO: JSON.stringify({ username: "uid", givenname: "givenName", surname: "sn", email: "mail" }),
});
await cluster.call("/system/setRealm", { realm: "office", resolvers: "useridresolver.LDAPIdResolver.IdResolver.corp" });
const line = (number) => [serial(number), seedOf(serial(number)).toString("hex"), "hotp", 6, users[number]?.login ?? ""].join();
const file = ["serial,key,type,digits,user", ...Array.from({ length: TOKENS }, (_, number) => line(number))].join("\n");
await cluster.call("/admin/loadtokens", { type: "oathcsv", realm: "office", file });

for (const [name, address] of Object.entries(PAGES)) {
  const times = [];
  for (let n = 0; n < REQUESTS; n++) {
    const begin = performance.now();
    const reply = await fetch(cluster.nodes[n % 3].http + address(n), { headers: { Cookie: cluster.cookieHeader }, redirect: "manual" });
    await reply.text();
    times.push(performance.now() - begin);
  }
  times.sort((one, other) => one - other);
  console.log(`${name}: median ${times[REQUESTS / 2].toFixed(0)} ms, p95 ${times[REQUESTS * 0.95 - 1].toFixed(0)} ms`);
}
await cluster.stop();
directory.stop();
