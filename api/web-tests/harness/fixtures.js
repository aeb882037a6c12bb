// Test users and tokens.

import { createHash } from "node:crypto";

import { codeAt, codeNow, seedOf } from "./code.js";

export const REALM = "office";
export const PIN = "1234";
/** The password of every test user. */
export const PASSWORD = "Grüße & 7 Zwerge";
const MAX_FAIL_COUNT = 3;

/** No login is a substring of another user's name, so each search finds exactly one user. */
export const USERS = `
  Alice Adams, Bob Brown, Carla Cruz, David Dunn, Elif Erdem, Farid Fonseca, Greta Grimm, Hiro Hayashi, Ines Ivanova,
  Jonas Jung, Kofi Kumi, Lena Lorenz, Mateo Moreno, Nadia Novak, Oskar Olsen, Petra Pohl, Quentin Quist, Rosa Ricci,
  Samir Sharma, Tilda Torres, Umut Uysal, Vera Vogel, Wanda Weber, Xenia Xu, Yusuf Yilmaz, Zoe Zimmer`
  .split(",")
  .map((name) => name.trim().split(" "))
  .map(([first, last]) => ({ login: first.toLowerCase(), first, last }));

/** Tokens for page checks: type, serial, owner, description, and whether the token has been used. */
const TOKENS = [
  ["totp", "TOTP0001A3F2", "alice", "iPhone", true],
  ["totp", "TOTP00027C41", "bob", "Phone", true],
  ["yubikey", "UBAM05513201_1", "carla", "YubiKey", false],
  ["hmac", "FT1000004711", "david", "Keyring", true],
  ["totp", "TOTP00051B9E", "elif", "Pixel", true],
  ["email", "EMAL0006D20C", "farid", "", false],
  ["totp", "TOTP0007E5A8", "greta", "Tablet", true],
  ["sms", "SMS00082F63", "hiro", "", false],
  ["totp", "TOTP00094D17", "ines", "Phone", true],
  ["hmac", "FT1000004712", "jonas", "Keyring", true],
  ["totp", "TOTP000B81C5", "kofi", "Phone", true],
  ["totp", "TOTP000C3E90", "lena", "iPhone", true],
  ["motp", "MOTP000D7A24", "mateo", "", false],
  ["totp", "TOTP000E19BB", "nadia", "Phone", true],
  ["totp", "TOTP000F6C38", "oskar", "Phone", true],
  ["totp", "TOTP0010F2D7", "petra", "Phone", true],
  ["hmac", "FT1000004713", "", "in the safe", false],
  ["hmac", "FT1000004714", "", "in the safe", false],
];
/** Alice has typed too many wrong codes, Petra is away for some months. */
const [LOCKED, DISABLED] = ["alice", "TOTP0010F2D7"];

export class Fixtures {
  /** @type {import("./cluster.js").Cluster} */
  #cluster;
  #nextUserIndex = 0;

  constructor(cluster) {
    this.#cluster = cluster;
  }

  /** Creates the realm with the standard users and `extraUsers` additional ones. */
  async createRealm(extraUsers = 0) {
    const users = [...USERS, ...Array.from({ length: extraUsers }, (_, number) => extraUser(number))];
    const hash = `{SHA}${createHash("sha1").update(PASSWORD).digest("base64")}`;
    const lines = users.map(({ login, first, last }, id) => [login, id + 1000, first, last, "", `+49 170 ${1000 + id}`, `${login}@example.com`, hash].join());
    const file = new Blob([["username,userid,givenname,surname,phone,mobile,email,password", ...lines].join("\n")]);
    await this.#cluster.call("/tools/import_users", { resolver: "people", file });
    await this.#cluster.call("/system/setRealm", { realm: REALM, resolvers: "useridresolver.SQLIdResolver.IdResolver.people" });
    // Makes the token list show the last login time.
    await this.#cluster.call("/system/setConfig", { "token.last_access": "true" });
  }

  /** Sets a policy, by default for all users. */
  async setPolicy(name, scope, action, user = "*") {
    await this.#cluster.call("/system/setPolicy", { name, scope, action, user, realm: REALM, client: "*", active: "True" });
  }

  /** Returns a user that no other test has used. */
  nextUser() {
    return extraUser(this.#nextUserIndex++);
  }

  /** Enrolls a token and returns its seed. */
  async enroll(type, serial, login, description = "") {
    const seed = seedOf(serial, type === "motp" || type === "yubikey" ? 16 : 20);
    const owner = login && { user: login, realm: REALM };
    await this.#cluster.call("/admin/init", {
      type, serial, description, pin: PIN, otpkey: seed.toString("hex"), ...owner,
      ...(type === "motp" && { otppin: "4711" }),
      ...(type === "sms" && { phone: "+49 170 1007" }),
      ...(type === "email" && { email_address: `${login}@example.com` }),
    });
    return seed;
  }

  async logIn(login, password) {
    return this.#cluster.call("/validate/check", { user: login, realm: REALM, pass: password });
  }

  /** Types wrong codes until the token is locked. */
  async lock(login) {
    await this.#cluster.call("/admin/set", { user: login, realm: REALM, MaxFailCount: MAX_FAIL_COUNT });
    for (let attempt = 0; attempt < MAX_FAIL_COUNT; attempt++) await this.logIn(login, `${PIN}000000`);
  }

  /** Enrolls `TOKENS`, then locks one and disables another. */
  async enrollSamples() {
    for (const [type, serial, login, description, isUsed] of TOKENS) {
      const seed = await this.enroll(type, serial, login, description);
      if (isUsed) await this.logIn(login, PIN + (type === "totp" ? codeNow(seed) : codeAt(seed, 0)));
    }
    await this.lock(LOCKED);
    await this.#cluster.call("/admin/disable", { serial: DISABLED });
  }

  /** Returns a token as reported by `admin/show`. */
  async token(serial) {
    const { data } = await this.#cluster.call("/admin/show", { serial });
    return data[0];
  }

  async tokensOf(login) {
    const { data } = await this.#cluster.call("/admin/show", { user: login, realm: REALM });
    return data;
  }
}

const extraUser = (number) => {
  const login = `new${String(number).padStart(3, "0")}`;
  return { login, first: "Nico", last: login.toUpperCase() };
};
