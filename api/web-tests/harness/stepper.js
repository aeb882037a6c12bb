// Pauses HTTPS clients between their requests, including redirects and the calls that applications make themselves.

import { once } from "node:events";
import { createServer as createHttpsServer, request as send } from "node:https";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";

import { waitUntil } from "./cluster.js";

/** A TCP relay. Only during `run` does it decrypt connections to hold their requests. */
export class Stepper {
  #held;
  #relayed = [];

  static async start({ tls }, port, targetPort) {
    const stepper = new Stepper();
    const holder = createHttpsServer({ cert: tls.server, key: tls.server, keepAliveTimeout: 0 }, (request, reply) => {
      const { method, url: path, headers } = request;
      const forward = () => new Promise((done) => {
        if (request.destroyed) return done();
        reply.on("close", done);
        const sent = send({ host: "127.0.0.1", port: targetPort, method, path, headers, ca: tls.ca, agent: false });
        sent.on("response", (answer) => pipeline(answer, reply.writeHead(answer.statusCode, answer.headers), done));
        sent.on("error", () => done(reply.destroy()));
        pipeline(request, sent, (error) => error && done());
      });
      if (stepper.#held) stepper.#held.push({ name: `${method} ${path.split("?")[0]}`, forward });
      else forward();
    });
    const relay = createServer({ noDelay: true, allowHalfOpen: true }, (socket) => {
      if (stepper.#held) return holder.emit("connection", socket);
      stepper.#relayed.push(socket);
      pipeline(socket, connect({ host: "127.0.0.1", port: targetPort, noDelay: true, allowHalfOpen: true }), socket, () => {});
    });
    await once(relay.listen(port, "127.0.0.1").unref(), "listening");
    return stepper;
  }

  /**
   * Runs tasks in lockstep, so that they share each slow disruption. Once every unfinished task waits with a request that matches
   * `steps`, calls `disrupt` with a function that forwards them. No request is in flight at that point, and none is retried.
   * Returns the method and path of each step.
   */
  async run(tasks, steps, disrupt) {
    const held = (this.#held = []);
    // Browsers keep idle connections, whose requests could not be held.
    for (const socket of this.#relayed.splice(0)) socket.destroy();
    const names = [];
    let running = tasks.length;
    const results = Promise.allSettled(tasks.map((task) => task().finally(() => running--)));
    const findAsset = () => held.findIndex(({ name }) => !steps.test(name));
    try {
      while (running > 0 || held.length > 0) {
        await waitUntil("every task waits at a step", () => findAsset() >= 0 || held.length >= running);
        if (findAsset() >= 0) {
          await held.splice(findAsset(), 1)[0].forward();
        } else if (held.length > 0) {
          const round = held.splice(0);
          names.push(...round.map(({ name }) => name));
          await disrupt(() => Promise.all(round.map(({ forward }) => forward())));
        }
      }
    } finally {
      this.#held = undefined;
    }
    for (const { status, reason } of await results) if (status === "rejected") throw reason;
    return names;
  }
}
