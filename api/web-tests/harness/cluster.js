// A cluster of real server processes, and the calls that fill it.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { answers, reservePorts } from "./ports.js";

const NODES = 3;
/** In milliseconds. Only a guard against hanging: no test depends on how long something takes. */
export const PATIENCE = 120_000;

/** Where calls come from, as the audit trail has it. */
const CLIENT = "10.4.2.17";

export const ADMINISTRATOR = { login: "admin", password: "geheim123" };

/** Waits until something is true. */
export async function until(what, isSo) {
  const deadline = Date.now() + PATIENCE;
  for (;;) {
    const found = await isSo();
    if (found) return found;
    if (Date.now() > deadline) throw new Error(`waited in vain until ${what}`);
    await pause(25);
  }
}

export class Cluster {
  /** Everything that the tests write, the browser's profile too. */
  folder = mkdtempSync(join(tmpdir(), "tessera-web-"));
  /** Id, address, process id and configuration of each node. */
  nodes = [];
  #dev;
  #environment;
  /** Nodes that were started again. */
  #again = [];
  #session = { cookies: [], csrf: "" };

  /** The long commit timeout keeps a slow machine from turning a request into a 503. */
  static async start({ commitTimeoutMs = 60_000 } = {}) {
    const cluster = new Cluster();
    cluster.#environment = { ...process.env, TESSERA_CLUSTER_COMMIT_TIMEOUT_MS: String(commitTimeoutMs) };
    // Also after a failure: the nodes end with the process that started them.
    process.on("exit", () => cluster.#abandon());
    for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => process.exit(1));
    await cluster.#start();
    await cluster.#signIn();
    return cluster;
  }

  async #start() {
    const program = process.env.TESSERA_BIN;
    if (!program) throw new Error("TESSERA_BIN has to name the server's program");
    const [port, folder] = [await reservePorts(2 * NODES), join(this.folder, "nodes")];
    this.#dev = spawn(program, [
      "dev", "--no-demo", "--nodes", NODES, "--http-port", port, "--cluster-port", port + NODES, "--data-dir", folder,
      "--admin-password", ADMINISTRATOR.password,
    ], { env: this.#environment });
    let said = "";
    for (const output of [this.#dev.stdout, this.#dev.stderr]) output.on("data", (text) => (said += text));
    await until("the cluster is ready", () => said.includes("is ready.") || this.#dev.exitCode !== null);
    if (this.#dev.exitCode !== null) throw new Error(`tessera dev ended: ${said}`);
    this.nodes = JSON.parse(readFileSync(join(folder, "cluster.json"), "utf8")).nodes;
  }

  async #signIn() {
    const { login: username, password } = ADMINISTRATOR;
    const reply = await fetch(`${this.nodes[0].http}/admin/login`, { method: "POST", body: new URLSearchParams({ username, password }) });
    if (!reply.ok) throw new Error(`cannot sign in: ${await reply.text()}`);
    const pairs = reply.headers.getSetCookie().map((line) => line.split(";")[0].split(/=(.*)/s));
    this.#session = {
      cookies: pairs.map(([name, value]) => ({ name, value, domain: "127.0.0.1", path: "/" })),
      csrf: pairs.find(([name]) => name === "csrf_access_token")[1],
    };
  }

  /** The administrator's session, as a browser keeps it. */
  get cookies() {
    return this.#session.cookies;
  }

  /** The same as a header. */
  get cookieLine() {
    return this.#session.cookies.map(({ name, value }) => `${name}=${value}`).join("; ");
  }

  /** Runs a call of the HTTP interface: a POST if there are fields. */
  async ask(path, fields, node = this.nodes[0]) {
    const body = new FormData();
    for (const [name, value] of Object.entries(fields ?? {})) body.set(name, value);
    const headers = { Cookie: this.cookieLine, "X-CSRF-TOKEN": this.#session.csrf, "X-Forwarded-For": CLIENT };
    const reply = await fetch(node.http + path, fields ? { method: "POST", body, headers } : { headers });
    return reply.json().catch(() => Promise.reject(new Error(`${path}: status ${reply.status} without JSON`)));
  }

  /** The same for calls that answer in LinOTP's form; returns the value. */
  async call(path, fields, node) {
    const { result } = await this.ask(path, fields, node);
    if (!result.status) throw new Error(`${path}: ${result.error.message}`);
    return result.value;
  }

  /** The node that leads, as all nodes see it. */
  async leader() {
    return until("the nodes agree on a leader", async () => {
      const seen = await Promise.all(this.nodes.map((node) => this.call("/cluster/status", null, node).catch(() => ({}))));
      const [{ leader }] = seen;
      return seen.every((status) => status.leader === leader) && this.nodes.find(({ id }) => id === leader);
    });
  }

  /** Ends a node's process without a warning. Waits for its port to close, because a dying process still accepts connections. */
  async kill(node) {
    process.kill(node.pid, "SIGKILL");
    await until(`node ${node.id} is dead`, async () => !(await answers(Number(new URL(node.http).port))));
  }

  /** Starts a node that was killed, and waits until it serves. */
  async revive(node) {
    // It ends when its standard input closes, thus with this process.
    const server = spawn(process.env.TESSERA_BIN, ["server", "--stop-with-parent", "--config", node.config], {
      stdio: ["pipe", "ignore", "ignore"],
      env: this.#environment,
    });
    this.#again.push(server);
    node.pid = server.pid;
    await until(`node ${node.id} is ready`, () => fetch(`${node.http}/readyz`).then((reply) => reply.ok, () => false));
  }

  async stop() {
    const running = [this.#dev, ...this.#again].filter((child) => child.exitCode === null && child.signalCode === null);
    const ends = running.map((child) => once(child, "exit"));
    for (const child of running) child.kill("SIGTERM");
    await Promise.all(ends);
    this.#abandon();
  }

  #abandon() {
    for (const child of [this.#dev, ...this.#again]) child?.kill("SIGKILL");
    rmSync(this.folder, { recursive: true, force: true, maxRetries: 5 });
  }
}
