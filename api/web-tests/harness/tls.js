// An HTTPS client for servers with a private CA, which the built-in `fetch` cannot be given at run time.

import { once } from "node:events";
import { request } from "node:https";
import { buffer } from "node:stream/consumers";

/** Returns a `fetch` that trusts only `ca` and follows no redirects. Each request has its own connection. */
export const fetchTrusting = (ca) => async (url, options) => {
  const encoded = new Request(url, options);
  const body = Buffer.from(await encoded.arrayBuffer());
  const sent = request(url, { method: encoded.method, headers: Object.fromEntries(encoded.headers), ca, family: 4, agent: false });
  const [reply] = await once(sent.end(body), "response");
  const headers = Object.entries(reply.headersDistinct).flatMap(([name, values]) => values.map((value) => [name, value]));
  return new Response(await buffer(reply), { status: reply.statusCode, headers });
};
