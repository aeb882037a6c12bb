// Reserves ports for test servers.

import { once } from "node:events";
import { connect, createServer } from "node:net";

/** Below the range that the kernel uses for connections and for port 0, so a port stays free while its server is down. */
const [FIRST, END] = [10_000, 12_000];
const BLOCK = 10;

/** Returns a listening server, or `undefined` if the port is in use. */
async function listen(port) {
  const server = createServer().listen(port, "127.0.0.1");
  return once(server, "listening").then(() => server, () => undefined);
}

async function isFree(port) {
  const server = await listen(port);
  if (server) await once(server.close(), "close");
  return Boolean(server);
}

/** Reserves consecutive ports until this process ends, and returns the first. */
export async function reservePorts(count) {
  if (count >= BLOCK) throw new Error(`a block has only ${BLOCK - 1} ports`);
  for (let block = FIRST; block < END; block += BLOCK) {
    // Listening on the first port of a block keeps other test processes out of the block.
    const lock = await listen(block);
    if (!lock) continue;
    lock.unref();
    const ports = Array.from({ length: count }, (_, next) => block + 1 + next);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return ports[0];
  }
  throw new Error(`no free ports from ${FIRST} to ${END}`);
}

/** Whether a server accepts connections on this port. */
export async function isListening(port) {
  const socket = connect(port, "127.0.0.1");
  const open = await once(socket, "connect").then(() => true, () => false);
  socket.destroy();
  return open;
}
