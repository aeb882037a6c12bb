// The codes that a device shows: RFC 4226 and RFC 6238.

import { createHash, createHmac } from "node:crypto";

const STEP = 30_000;
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/** A fixed seed, which is different for each name. */
export function seedOf(name, bytes = 20) {
  return createHash("sha256").update(name).digest().subarray(0, bytes);
}

/** The code of an event-based token. */
export function codeAt(seed, counter, digits = 6) {
  const moving = Buffer.alloc(8);
  moving.writeBigUInt64BE(BigInt(counter));
  const digest = createHmac("sha1", seed).update(moving).digest();
  const number = digest.readUInt32BE(digest.at(-1) & 15) & 0x7fffffff;
  return String(number % 10 ** digits).padStart(digits, "0");
}

/** The code that an authenticator app shows now, or so many steps later. */
export function codeNow(seed, steps = 0) {
  return codeAt(seed, Math.floor(Date.now() / STEP) + steps);
}

/** A seed as pages write it for people who cannot scan a QR code. */
export function fromBase32(text) {
  const bits = [...text.replace(/[^A-Z2-7]/g, "")].map((letter) => BASE32.indexOf(letter).toString(2).padStart(5, "0"));
  return Buffer.from(bits.join("").match(/.{8}/g).map((byte) => parseInt(byte, 2)));
}

/** RFC 4648, with padding. */
export function toBase32(bytes) {
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  const text = bits.match(/.{1,5}/g).map((five) => BASE32[parseInt(five.padEnd(5, "0"), 2)]).join("");
  return text.padEnd(Math.ceil(text.length / 8) * 8, "=");
}
