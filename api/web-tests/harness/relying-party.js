// A web application that signs its users in with the library openid-client.

import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:https";

import * as oidc from "openid-client";

import { TIMEOUT_MS } from "./cluster.js";

/**
 * `/page` starts a sign-in, adding its query to the authorization request. `/callback` shows the user as JSON. `/userinfo` uses
 * the access token again, and `/logout` signs out. Without a secret, the application is a public client.
 */
export async function startRelyingParty({ tls, fetch }, port, { issuer, client_id, secret, algorithm }) {
  const site = `https://127.0.0.1:${port}`;
  const sessions = new Map();

  const routes = {
    async "/page"(session, url) {
      // By default, the library relies on TLS and skips the ID token's signature.
      const options = { [oidc.customFetch]: fetch, timeout: TIMEOUT_MS / 1000, execute: [oidc.enableNonRepudiationChecks] };
      const authentication = secret ? oidc.ClientSecretPost(secret) : oidc.None();
      session.provider = await oidc.discovery(new URL(issuer), client_id, { id_token_signed_response_alg: algorithm }, authentication, options);
      const [verifier, state, nonce] = [oidc.randomPKCECodeVerifier(), oidc.randomState(), oidc.randomNonce()];
      session.checks = { pkceCodeVerifier: verifier, expectedState: state, expectedNonce: nonce };
      return oidc.buildAuthorizationUrl(session.provider, {
        redirect_uri: `${site}/callback`, scope: "openid profile email groups", state, nonce,
        code_challenge: await oidc.calculatePKCECodeChallenge(verifier), code_challenge_method: "S256",
        ...Object.fromEntries(url.searchParams),
      });
    },
    async "/callback"(session, url) {
      session.tokens = await oidc.authorizationCodeGrant(session.provider, url, session.checks);
      const { sub, preferred_username: login, email, groups } = await this["/userinfo"](session);
      return { sub, login, email, groups: groups.join(), amr: session.tokens.claims().amr.join() };
    },
    "/userinfo": ({ provider, tokens }) => oidc.fetchUserInfo(provider, tokens.access_token, tokens.claims().sub),
    "/logout": ({ provider, tokens }) => oidc.buildEndSessionUrl(provider, { id_token_hint: tokens.id_token, post_logout_redirect_uri: `${site}/goodbye` }),
    "/goodbye": () => ({ isSignedOut: true }),
  };

  const server = createServer({ cert: tls.server, key: tls.server }, async (request, reply) => {
    const url = new URL(request.url, site);
    const cookie = request.headers.cookie?.split("; ").find((pair) => sessions.has(pair)) ?? `${client_id}=${randomUUID()}`;
    if (!sessions.has(cookie)) sessions.set(cookie, {});
    reply.setHeader("Set-Cookie", cookie).setHeader("Content-Type", "text/plain");
    try {
      const result = await routes[url.pathname]?.(sessions.get(cookie), url);
      if (result instanceof URL) reply.writeHead(303, { Location: result.href }).end();
      else reply.end(JSON.stringify(result));
    } catch (error) {
      reply.end(JSON.stringify({ error: error.error ?? error.cause?.[0]?.parameters.error ?? `${error}: ${error.cause}` }));
    }
  });
  await once(server.listen(port, "127.0.0.1"), "listening");
  return { stop: () => server.close().closeAllConnections() };
}
