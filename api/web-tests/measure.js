// How long pages take with 100,000 tokens and a directory of 10,000 people. TESSERA_BIN names the server's program.

import { Cluster } from "./harness/cluster.js";
import { seedOf } from "./harness/code.js";
import { ACCOUNT, BASE, openDirectory } from "./harness/directory.js";

const [TOKENS, PEOPLE, REQUESTS] = [100_000, 10_000, 100];
const login = (number) => `u${String(number).padStart(5, "0")}`;
const serial = (number) => `FT${1_000_000 + number}`;

/** What is asked for, the n-th time. */
const PAGES = {
  "tokens, all": () => "/manage/tokens",
  "tokens in stock": () => "/manage/tokens?show=stock",
  "search for a part of a serial": (n) => `/manage/tokens?q=FT10${10 + (n % 90)}`,
  "search for a person": (n) => `/manage/tokens?q=Name${17 + n * 50}`,
  "a person": (n) => `/manage/users/office/${login(n * 7)}`,
  "a token beside the list": (n) => `/manage/tokens/${serial(n)}`,
  "audit trail": () => "/manage/audit",
};

const cluster = await Cluster.start();
const people = Array.from({ length: PEOPLE }, (_, number) => ({ login: login(number), first: "Nico", last: `Name${number}` }));
const directory = await openDirectory(cluster.folder, people);
await cluster.call("/system/setResolver", {
  name: "corp", type: "ldapresolver", LDAPURI: directory.address, LDAPBASE: BASE, BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password,
  EnforceTLS: "False", UIDTYPE: "entryUUID", TIMEOUT: "5", SIZELIMIT: "500", LOGINNAMEATTRIBUTE: "uid",
  LDAPFILTER: "(&(uid=%s)(objectClass=inetOrgPerson))", LDAPSEARCHFILTER: "(uid=*)(objectClass=inetOrgPerson)",
  USERINFO: JSON.stringify({ username: "uid", givenname: "givenName", surname: "sn", email: "mail" }),
});
await cluster.call("/system/setRealm", { realm: "office", resolvers: "useridresolver.LDAPIdResolver.IdResolver.corp" });
const line = (number) => [serial(number), seedOf(serial(number)).toString("hex"), "hotp", 6, people[number]?.login ?? ""].join();
const file = ["serial,key,type,digits,user", ...Array.from({ length: TOKENS }, (_, number) => line(number))].join("\n");
await cluster.call("/admin/loadtokens", { type: "oathcsv", realm: "office", file });

for (const [name, address] of Object.entries(PAGES)) {
  const times = [];
  for (let n = 0; n < REQUESTS; n++) {
    const begin = performance.now();
    const reply = await fetch(cluster.nodes[n % 3].http + address(n), { headers: { Cookie: cluster.cookieLine }, redirect: "manual" });
    await reply.text();
    times.push(performance.now() - begin);
  }
  times.sort((one, other) => one - other);
  console.log(`${name}: median ${times[REQUESTS / 2].toFixed(0)} ms, 95 of 100 within ${times[REQUESTS * 0.95 - 1].toFixed(0)} ms`);
}
await cluster.stop();
directory.stop();
