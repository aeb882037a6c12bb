// Runs a cluster of real server processes and calls its API.

import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { reservePorts } from "./ports.js";
import { fetchTrusting } from "./tls.js";

const NODES = 3;
/** Only guards against hangs. No test depends on timing. */
export const TIMEOUT_MS = 120_000;
/**
 * Tests kill one leader after another, and elections in quick succession wait up to four times as long. With WAN timing,
 * that alone takes the default five seconds.
 */
const COMMIT_TIMEOUT_MS = "20000";

/** The client address that appears in the audit log. */
export const CLIENT = "10.4.2.17";

export const ADMINISTRATOR = { login: "admin", password: "geheim123" };

/** Polls `condition` until it returns a truthy value, and returns that value. */
export async function waitUntil(description, condition) {
  const deadline = Date.now() + TIMEOUT_MS;
  for (;;) {
    const found = await condition();
    if (found) return found;
    if (Date.now() > deadline) throw new Error(`timed out waiting until ${description}`);
    await pause(25);
  }
}

export class Cluster {
  /** Holds all files that the tests write, including the browser profile. */
  dir = mkdtempSync(join(tmpdir(), "tessera-web-"));
  /** Id, address, process id and configuration of each node. */
  nodes = [];
  /** The first node's RADIUS port, if it has one. */
  radiusPort;
  /** After `useTls`, the CA, and a certificate with its key for localhost and 127.0.0.1: as PEM and as files. */
  tls;
  /** Trusts the nodes' certificates. */
  fetch = fetch;
  #dev;
  #environment;
  #restarted = [];
  #session = { cookies: [], csrf: "" };

  /** WAN timing sends fewer heartbeats, which are expensive in a debug build. */
  static async start({ nodes = NODES, hasRadius = false } = {}) {
    const cluster = new Cluster();
    cluster.#environment = { ...process.env, TESSERA_CLUSTER_TIMING: "wan", TESSERA_CLUSTER_COMMIT_TIMEOUT_MS: COMMIT_TIMEOUT_MS };
    // Stop the nodes when this process exits, even after a failure.
    process.on("exit", () => cluster.#cleanUp());
    for (const name of ["SIGINT", "SIGTERM"]) process.once(name, () => process.exit(1));
    await cluster.#start(nodes, hasRadius);
    await cluster.signIn();
    // The tests' logins have no key, and come from this address.
    await cluster.call("/system/setApplication", { name: "linotp", address: `127.0.0.0/8,::1,${CLIENT}` });
    return cluster;
  }

  async #start(nodes, hasRadius) {
    const program = process.env.TESSERA_BIN;
    if (!program) throw new Error("set TESSERA_BIN to the path of the server binary");
    const [port, dir] = [await reservePorts(3 * nodes), join(this.dir, "nodes")];
    if (hasRadius) this.radiusPort = port + 2 * nodes;
    this.#dev = spawn(program, [
      "dev", "--no-demo", "--nodes", nodes, "--http-port", port, "--cluster-port", port + nodes, "--data-dir", dir,
      "--admin-password", ADMINISTRATOR.password, ...(hasRadius ? ["--radius-port", this.radiusPort] : []),
    ], { env: this.#environment });
    let log = "";
    for (const output of [this.#dev.stdout, this.#dev.stderr]) output.on("data", (text) => (log += text));
    await waitUntil("the cluster is ready", () => log.includes("is ready.") || this.#dev.exitCode !== null);
    if (this.#dev.exitCode !== null) throw new Error(`tessera dev exited: ${log}`);
    this.nodes = JSON.parse(readFileSync(join(dir, "cluster.json"), "utf8")).nodes;
  }

  /** Restarts the nodes with HTTPS and secure cookies, as in production. */
  async useTls() {
    await Promise.all(this.nodes.map((node) => this.kill(node)));
    const read = (name) => readFileSync(join(this.dir, "nodes", name), "utf8");
    this.tls = {
      ca: read("ca.pem"), caFile: join(this.dir, "nodes/ca.pem"),
      server: read("node-1/node.pem") + read("node-1/node-key.pem"), serverFile: join(this.dir, "server.pem"),
    };
    writeFileSync(this.tls.serverFile, this.tls.server);
    this.fetch = fetchTrusting(this.tls.ca);
    for (const node of this.nodes) {
      const settings = readFileSync(node.config, "utf8").replaceAll("http://", "https://").replace("cookie_secure = false", "");
      writeFileSync(node.config, settings.replace("plain = true", 'certificate_file = "node.pem"\nprivate_key_file = "node-key.pem"\ndrain_seconds = 0'));
      node.http = node.http.replace("http:", "https:");
    }
    await Promise.all(this.nodes.map((node) => this.restart(node)));
    await this.signIn();
  }

  async signIn() {
    const { login: username, password } = ADMINISTRATOR;
    const reply = await this.fetch(`${this.nodes[0].http}/admin/login`, { method: "POST", body: new URLSearchParams({ username, password }) });
    if (!reply.ok) throw new Error(`cannot sign in: ${await reply.text()}`);
    const pairs = reply.headers.getSetCookie().map((line) => line.split(";")[0].split(/=(.*)/s));
    this.#session = {
      cookies: pairs.map(([name, value]) => ({ name, value, domain: "127.0.0.1", path: "/" })),
      csrf: pairs.find(([name]) => name === "csrf_access_token")[1],
    };
  }

  /** The administrator's session cookies. */
  get cookies() {
    return this.#session.cookies;
  }

  /** The session cookies as a `Cookie` header value. */
  get cookieHeader() {
    return this.#session.cookies.map(({ name, value }) => `${name}=${value}`).join("; ");
  }

  /** Sends an API request and returns the JSON reply. Uses POST if `fields` is given. */
  async request(path, fields, node = this.nodes[0]) {
    const body = new FormData();
    for (const [name, value] of Object.entries(fields ?? {})) body.set(name, value);
    const headers = { Cookie: this.cookieHeader, "X-CSRF-TOKEN": this.#session.csrf, "X-Forwarded-For": CLIENT };
    const reply = await this.fetch(node.http + path, fields ? { method: "POST", body, headers } : { headers });
    return reply.json().catch(() => Promise.reject(new Error(`${path}: status ${reply.status} without JSON`)));
  }

  /** Like `request`, but unwraps the value from LinOTP's reply envelope. */
  async call(path, fields, node) {
    const { result } = await this.request(path, fields, node);
    if (!result.status) throw new Error(`${path}: ${result.error.message}`);
    return result.value;
  }

  /** Waits until all nodes agree on a leader and returns it. */
  async leader() {
    return waitUntil("the nodes agree on a leader", async () => {
      const seen = await Promise.all(this.nodes.map((node) => this.call("/cluster/status", null, node).catch(() => ({}))));
      const [{ leader }] = seen;
      return seen.every((status) => status.leader === leader) && this.nodes.find(({ id }) => id === leader);
    });
  }

  /** Kills a node. Waits until it is gone, because a dying process still accepts connections and holds its locks. */
  async kill(node) {
    process.kill(node.pid, "SIGKILL");
    await waitUntil(`node ${node.id} is dead`, () => !existsSync(`/proc/${node.pid}`));
  }

  /** Restarts a killed node and waits until it is ready. */
  async restart(node, environment = {}) {
    // The server exits when its standard input closes, so it cannot outlive this process.
    const server = spawn(process.env.TESSERA_BIN, ["server", "--stop-with-parent", "--config", node.config], {
      stdio: ["pipe", "ignore", "ignore"],
      env: { ...this.#environment, ...environment },
    });
    this.#restarted.push(server);
    node.pid = server.pid;
    await waitUntil(`node ${node.id} is ready`, () => this.fetch(`${node.http}/readyz`).then((reply) => reply.ok, () => false));
  }

  async stop() {
    const running = [this.#dev, ...this.#restarted].filter((child) => child.exitCode === null && child.signalCode === null);
    const exits = running.map((child) => once(child, "exit"));
    for (const child of running) child.kill("SIGTERM");
    await Promise.all(exits);
    this.#cleanUp();
  }

  #cleanUp() {
    for (const child of [this.#dev, ...this.#restarted]) child?.kill("SIGKILL");
    rmSync(this.dir, { recursive: true, force: true, maxRetries: 5 });
  }
}
