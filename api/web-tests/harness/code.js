// Computes HOTP (RFC 4226) and TOTP (RFC 6238) codes.

import { createHash, createHmac } from "node:crypto";

const STEP = 30_000;
const BASE32 = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";

/** Derives a deterministic seed from a name. */
export function seedOf(name, bytes = 20) {
  return createHash("sha256").update(name).digest().subarray(0, bytes);
}

/** Returns the HOTP code for a counter. */
export function codeAt(seed, counter, digits = 6) {
  const moving = Buffer.alloc(8);
  moving.writeBigUInt64BE(BigInt(counter));
  const digest = createHmac("sha1", seed).update(moving).digest();
  const number = digest.readUInt32BE(digest.at(-1) & 15) & 0x7fffffff;
  return String(number % 10 ** digits).padStart(digits, "0");
}

/** Returns the TOTP code for the current time plus `steps` time steps. */
export function codeNow(seed, steps = 0) {
  return codeAt(seed, Math.floor(Date.now() / STEP) + steps);
}

/** The last time step that `nextCode` has used for each seed. */
const usedSteps = new Map();

/**
 * Returns the current TOTP code, or the first unused one after it. Always adding a step would be rejected now and then: a code
 * that arrives just after its step has ended teaches the server a slow clock, and it accepts only one step around that.
 */
export function nextCode(seed) {
  const key = seed.toString("hex");
  const step = Math.max(Math.floor(Date.now() / STEP), (usedSteps.get(key) ?? 0) + 1);
  usedSteps.set(key, step);
  return codeAt(seed, step);
}

/** Decodes a seed as it is displayed for manual entry. */
export function fromBase32(text) {
  const bits = [...text.replace(/[^A-Z2-7]/g, "")].map((letter) => BASE32.indexOf(letter).toString(2).padStart(5, "0"));
  return Buffer.from(bits.join("").match(/.{8}/g).map((byte) => parseInt(byte, 2)));
}

/** Encodes bytes as padded base32 (RFC 4648). */
export function toBase32(bytes) {
  const bits = [...bytes].map((byte) => byte.toString(2).padStart(8, "0")).join("");
  const text = bits.match(/.{1,5}/g).map((five) => BASE32[parseInt(five.padEnd(5, "0"), 2)]).join("");
  return text.padEnd(Math.ceil(text.length / 8) * 8, "=");
}
