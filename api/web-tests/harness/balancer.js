// A round-robin load balancer, which spreads every task over several nodes.

import { once } from "node:events";
import { Agent, createServer, request as send } from "node:http";
import { buffer } from "node:stream/consumers";
import { pipeline } from "node:stream/promises";

import { waitUntil } from "./cluster.js";

/** Opens a new connection per request, so that a dead node is detected before anything is sent to it. */
const agent = new Agent({ keepAlive: false });

/** Returns the reply, or `undefined` if the connection was refused. */
async function tryForward(address, { method, url, headers }, body) {
  const forwarded = send(address + url, { method, headers, agent });
  forwarded.end(body);
  try {
    const [reply] = await once(forwarded, "response");
    return reply;
  } catch (error) {
    if (error.code === "ECONNREFUSED") return undefined;
    throw error;
  }
}

export class Balancer {
  #next = 0;
  #server;
  /** The node that is handling each request. */
  #inFlight = new Map();
  #drained;

  /** @param {{ id: number, http: string }[]} nodes */
  static async start(nodes) {
    const balancer = new Balancer();
    balancer.#server = createServer((request, response) => {
      balancer.#forward(nodes, request, response).catch((error) => {
        if (!response.headersSent) response.writeHead(502).end(String(error));
      }).finally(() => balancer.#inFlight.delete(request));
    });
    balancer.#server.listen(0, "127.0.0.1");
    await once(balancer.#server, "listening");
    return balancer;
  }

  get address() {
    return `http://127.0.0.1:${this.#server.address().port}`;
  }

  async #forward(nodes, request, response) {
    const body = await buffer(request);
    // Assets come from a different node than their page and do not advance the rotation.
    const first = request.url.startsWith("/static/") ? this.#next : this.#next++;
    for (let attempt = 0; attempt < nodes.length; attempt++) {
      const node = nodes[(first + attempt) % nodes.length];
      if (node === this.#drained) continue;
      this.#inFlight.set(request, node);
      const reply = await tryForward(node.http, request, body);
      if (!reply) continue;
      response.writeHead(reply.statusCode, reply.headers);
      return pipeline(reply, response);
    }
    response.writeHead(503).end("no node is reachable");
  }

  /**
   * Kills a node while it has no request from this balancer. Even an idle page polls and loads assets, and such a request
   * would get a 502, as it does from the balancers in `deploy/load-balancers`.
   * @param {import("./cluster.js").Cluster} cluster
   * @param {{ id: number }} node
   */
  async killBetweenRequests(cluster, node) {
    this.#drained = node;
    await waitUntil(`node ${node.id} has responded`, () => ![...this.#inFlight.values()].includes(node));
    await cluster.kill(node);
    this.#drained = undefined;
  }

  async stop() {
    this.#server.close();
    this.#server.closeAllConnections();
    await once(this.#server, "close");
  }
}
