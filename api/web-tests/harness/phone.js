// Simulates the privacyIDEA Authenticator app.

import assert from "node:assert/strict";
import { generateKeyPairSync, sign } from "node:crypto";

import { toBase32 } from "./code.js";

/** Pairs using the URL from a QR code and registers the phone's public key. */
export async function pairPhone(code) {
  const { url, serial, enrollment_credential } = Object.fromEntries(new URL(code).searchParams);
  const { publicKey, privateKey } = generateKeyPairSync("rsa", { modulusLength: 2048 });
  const signed = (...parts) => toBase32(sign("sha256", Buffer.from(parts.join("|")), privateKey));
  const send = async (fields) => {
    const reply = await fetch(url, { method: "POST", body: new URLSearchParams({ serial, ...fields }) });
    assert.equal((await reply.json()).result.value, true);
  };
  const answer = async (word, fields) => {
    const timestamp = new Date().toISOString();
    const reply = await fetch(`${url}?${new URLSearchParams({ serial, timestamp, signature: signed(serial, timestamp) })}`);
    const [{ nonce }, ...others] = (await reply.json()).result.value;
    assert.deepEqual(others, [], "expected exactly one challenge");
    await send({ nonce, signature: signed(nonce, serial, word), ...fields });
  };
  await send({ enrollment_credential, fbtoken: "no_firebase_token", pubkey: publicKey.export({ type: "spki", format: "der" }).toString("base64") });
  return { press: (letter) => answer(letter, { presence_answer: letter }), decline: () => answer("decline", { decline: "1" }) };
}
