// @ts-check
// The example company: three nodes, a directory, applications, tokens and a day of logins.

import { execFile } from "node:child_process";
import { readFileSync, renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";

import { Cluster, waitUntil } from "../harness/cluster.js";
import { codeAt, seedOf } from "../harness/code.js";
import { ACCOUNT, BASE, startLdapServer } from "../harness/directory.js";
import { USERS } from "../harness/fixtures.js";
import { startMailbox } from "../harness/mailbox.js";
import { tool } from "../harness/tools.js";

export const ATTACKER = "203.0.113.66";
const VPN = { address: "192.0.2.40", secret: "the example VPN's shared secret" };
const STAFF = USERS.map(({ login }) => login);
const GROUPS = { staff: STAFF, vpn: STAFF.slice(0, 22), "vpn-staff": STAFF.slice(2, 18), admins: ["bob", "greta", "kofi"] };
const ENROLLED = STAFF.filter((login) => !["carla", "farid", "samir", "yusuf", "zoe"].includes(login));
const KEY_FOB_OWNERS = ["david", "jonas", "nadia"];
const PARTNERS = ["anita,1,Anita,Rao", "boris,2,Boris,Lind", "chen,3,Chen,Wu", "dana,4,Dana,Katz", "marek,5,Marek,Sobol", "noor,6,Noor,Aziz"];
/** From 18:00 to 17:00. */
const LOGINS_PER_HOUR = [21, 14, 9, 6, 4, 3, 2, 1, 1, 2, 4, 9, 24, 52, 68, 49, 36, 29, 44, 57, 41, 33, 28, 6];
const [HOUR_MS, TIME_STEP_MS] = [3_600_000, 30_000];

/** @param {string} login */
export const passwordOf = (login) => `${login}-password`;
/** @param {string} login */
export const serialOf = (login) => `${KEY_FOB_OWNERS.includes(login) ? "FT10" : "TOTP"}000${seedOf(login).toString("hex").slice(0, 5).toUpperCase()}`;

export class Company {
  /** @type {{stop: () => unknown}[]} */
  #servers = [];
  /** @type {Map<string, number>} */
  #counters = new Map();
  #clockOffsetMs = 0;
  #faultsFile;

  /** @param {Cluster} cluster */
  constructor(cluster) {
    this.cluster = cluster;
    this.#faultsFile = join(cluster.dir, "faults");
  }

  /** @param {{simulatesDay: boolean}} options */
  static async start({ simulatesDay }) {
    const company = new Company(await Cluster.start({ hasRadius: true }));
    // The company has no clients of LinOTP.
    await company.cluster.call("/system/delApplication", { name: "linotp" });
    await company.#nameNodes();
    await company.#connectDirectory();
    await company.#enrollUsers();
    await company.#configure();
    await company.#work(simulatesDay);
    await company.#sufferIncidents();
    return company;
  }

  async stop() {
    await this.cluster.stop();
    for (const server of this.#servers) server.stop();
  }

  /** @param {string} login */
  nextCode(login) {
    if (!KEY_FOB_OWNERS.includes(login)) return codeAt(seedOf(login), Math.floor((Date.now() + this.#clockOffsetMs) / TIME_STEP_MS));
    const counter = this.#counters.get(login) ?? 0;
    this.#counters.set(login, counter + 1);
    return codeAt(seedOf(login), counter);
  }

  async #nameNodes() {
    const { cluster } = this;
    await Promise.all(cluster.nodes.map((node) => cluster.kill(node)));
    for (const { id, config } of cluster.nodes) {
      let text = readFileSync(config, "utf8").replace(`"node-${id}"`, `"otp${id}"`).replace(`127.0.0.1:${cluster.radiusPort + id - 1}`, `192.0.2.2${id}:1812`);
      for (const member of cluster.nodes) text = text.replaceAll(member.http, `https://otp${member.id}.example.com:7480`);
      writeFileSync(config, text);
    }
    await Promise.all(cluster.nodes.map((node) => cluster.restart(node, { TESSERA_TEST_FAULTS: this.#faultsFile })));
    await waitUntil("the nodes have their new URLs", async () => !JSON.stringify(await cluster.call("/cluster/status")).includes("http://"));
  }

  async #connectDirectory() {
    const { cluster } = this;
    const groups = Object.entries(GROUPS).map(([name, members]) => ({ name, members, dn: `cn=${name},${BASE}` }));
    const users = USERS.map((user) => ({ ...user, groups: groups.filter(({ members }) => members.includes(user.login)).map(({ dn }) => dn) }));
    const extraEntries = groups.map(({ name, members, dn }) =>
      [`dn: ${dn}`, "objectClass: groupOfNames", `cn: ${name}`, ...members.map((login) => `member: uid=${login},${BASE}`)].join("\n"));
    this.#servers.push(await startLdapServer(cluster.dir, users, { extraEntries, port: 389 }));
    await cluster.call("/system/setResolver", {
      name: "staff", type: "ldapresolver", LDAPURI: "ldap://ldap1.example.com,ldap://ldap2.example.com", LDAPBASE: BASE,
      BINDDN: ACCOUNT.name, BINDPW: ACCOUNT.password, EnforceTLS: "False", TIMEOUT: "30",
      LOGINNAMEATTRIBUTE: "uid", LDAPFILTER: "(uid=%s)", LDAPSEARCHFILTER: "(uid=*)", UIDTYPE: "entryUUID",
      USERINFO: JSON.stringify({ username: "uid", email: "mail", givenname: "givenName", surname: "sn" }),
    });
    await cluster.call("/system/setRealm", { realm: "office", resolvers: "useridresolver.LDAPIdResolver.IdResolver.staff" });
    await this.#importPartners(PARTNERS);
    await cluster.call("/system/setRealm", { realm: "partners", resolvers: "useridresolver.SQLIdResolver.IdResolver.contractors" });
  }

  /** @param {string[]} rows */
  #importPartners(rows) {
    const file = new Blob([["username,userid,givenname,surname", ...rows].join("\n")]);
    return this.cluster.call("/tools/import_users", { resolver: "contractors", file });
  }

  async #enrollUsers() {
    const owners = { office: ENROLLED, partners: PARTNERS.slice(1).map((row) => row.split(",")[0]) };
    await Promise.all(Object.entries(owners).flatMap(([realm, users]) => users.map((user, index) => {
      const device = KEY_FOB_OWNERS.includes(user) ? { type: "hmac", description: "Key fob" } : { type: "totp", description: ["iPhone", "Pixel", "Work phone"][index % 3] };
      return this.cluster.call("/admin/init", { ...device, user, realm, serial: serialOf(user), otpkey: seedOf(user).toString("hex") });
    })));
    // Two partners leave.
    await this.#importPartners(PARTNERS.slice(0, -2));
  }

  async #configure() {
    const { cluster } = this;
    await cluster.call("/system/setConfig", {
      site_name: "Example Ltd", "token.last_access": "true", "dashboard.hide_checklist": "True",
    });
    this.#servers.push(await startMailbox(cluster));
    await cluster.call("/system/setSelfEnrollment", { enabled: "true", url: "https://otp.example.com" });
    for (const application of [
      { name: "vpn", type: "radius", groups: "vpn", ...VPN },
      { name: "ssh", type: "pam", groups: "admins", first_factor: "application" },
      { name: "wiki", type: "api" },
    ]) await cluster.call("/system/setApplication", { realm: "office", ...application });
    await cluster.call("/system/setConfig", { DefaultMaxFailCount: 5 });
  }

  /** @param {boolean} simulatesDay */
  async #work(simulatesDay) {
    // Alice and Bob need their codes later.
    const users = ENROLLED.filter((login) => GROUPS.vpn.includes(login)).slice(2);
    const start = new Date().setUTCHours(24 + 18, 10);
    for (const [hour, logins] of (simulatesDay ? LOGINS_PER_HOUR : LOGINS_PER_HOUR.slice(-1)).entries()) {
      if (simulatesDay) await this.#setClock(start + hour * HOUR_MS);
      // A simulated hour is over within one time step, so only key fobs can log in repeatedly.
      const accepted = Array.from({ length: logins }, (_, index) => (index < users.length ? users[(hour + index) % users.length] : KEY_FOB_OWNERS[index % 3]));
      await this.#logIn(["elif", "carla", "hiro", "wanda"].slice(0, Math.floor(logins / 14)), "Reject");
      await this.#logIn(accepted, "Accept");
    }
  }

  /** Someone guesses account names, and Alice locks her token. */
  async #sufferIncidents() {
    const { cluster } = this;
    await this.#logIn(Array.from({ length: 20 }, (_, guess) => `user${guess}`), "Reject", ATTACKER);
    await this.#logIn(["alice"], "Accept");
    await cluster.call("/admin/set", { serial: serialOf("alice"), MaxFailCount: 3 });
    await this.#logIn(Array(3).fill("alice"), "Reject");
    await this.#logIn(KEY_FOB_OWNERS, "Accept");
  }

  /**
   * Logs users in at the VPN, with their next code or with a wrong one. Fails on any other reply than the expected one.
   * @param {string[]} users
   * @param {"Accept" | "Reject"} expected
   * @param {string} [station] By default, each user's home address.
   */
  async #logIn(users, expected, station) {
    if (users.length === 0) return;
    const requests = users.map((user) => [
      `User-Name = "${user}"`, `User-Password = "${passwordOf(user)}${expected === "Accept" ? this.nextCode(user) : "000000"}"`,
      `Calling-Station-Id = "${station ?? `198.51.100.${20 + STAFF.indexOf(user)}`}"`,
      "Message-Authenticator = 0x00", `Packet-Src-IP-Address = ${VPN.address}`, `Response-Packet-Type = Access-${expected}`,
    ].join());
    const client = promisify(execFile)(tool("radclient"), ["-r", "1", "-t", "30", "192.0.2.21", "auth", VPN.secret]);
    client.child.stdin?.end(requests.join("\n\n"));
    await client;
  }

  /** @param {number} time */
  async #setClock(time) {
    this.#clockOffsetMs = time - Date.now();
    writeFileSync(`${this.#faultsFile}.new`, `clock-step-ms ${this.#clockOffsetMs}\n`);
    renameSync(`${this.#faultsFile}.new`, this.#faultsFile);
    // The cluster follows the clocks after ten seconds, and the jump ends the administrator's session.
    await waitUntil("the cluster time has advanced, which needs a debug build", () => this.cluster.call("/admin/loginstats").then(() => false, () => true));
    await this.cluster.signIn();
  }
}
