// A round-robin load balancer, which spreads every task over several nodes.

import { once } from "node:events";
import { Agent, createServer, request as send } from "node:http";
import { buffer } from "node:stream/consumers";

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

  /** @param {{ id: number, http: string }[]} nodes */
  static async start(nodes) {
    const balancer = new Balancer();
    balancer.#server = createServer((request, response) => {
      balancer.#forward(nodes, request, response).catch((error) => {
        response.writeHead(502).end(String(error));
      });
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
      const reply = await tryForward(nodes[(first + attempt) % nodes.length].http, request, body);
      if (!reply) continue;
      response.writeHead(reply.statusCode, reply.headers);
      reply.pipe(response);
      return;
    }
    response.writeHead(503).end("no node is reachable");
  }

  async stop() {
    this.#server.close();
    this.#server.closeAllConnections();
    await once(this.#server, "close");
  }
}
