// An SMTP server that captures messages.

import { spawn } from "node:child_process";

import { TIMEOUT_MS, waitUntil } from "./cluster.js";
import { isListening, reservePorts } from "./ports.js";
import { tool } from "./tools.js";

const END = "------------ END MESSAGE ------------";

const unquoted = (mail) =>
  /quoted-printable/i.test(mail) ? mail.replace(/=\r?\n/g, "").replace(/=([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(parseInt(hex, 16))) : mail;

/** Starts the server. The server is killed when this process exits. */
export async function startMailServer() {
  const port = await reservePorts(1);
  const server = spawn(tool("aiosmtpd"), ["--nosetuid", "--listen", `127.0.0.1:${port}`], { env: { ...process.env, PYTHONUNBUFFERED: "1" } });
  process.on("exit", () => server.kill("SIGKILL"));
  /** @type {string[]} */
  const messages = [];
  let [partial, stallAt] = ["", Infinity];
  server.stdout.setEncoding("utf8").on("data", (text) => {
    const parts = (partial + text).split(END);
    partial = parts.pop();
    messages.push(...parts.map(unquoted));
    if (messages.length >= stallAt) server.stdout.pause();
  });
  server.stderr.resume();
  await waitUntil("the mail server is listening", () => isListening(port));
  const messagesTo = (login) => messages.filter((mail) => mail.includes(`To: ${login}@`));
  return {
    port,
    messages,
    /** Stops reading after `count` messages. The server blocks as soon as its output pipe is full. */
    stallAfter: (count) => (stallAt = count),
    resume() {
      stallAt = Infinity;
      server.stdout.resume();
    },
    messagesTo,
    /** Waits for the user's nth message that matches `pattern`, and returns the match. */
    waitForMatch: (login, pattern, nth = 0) =>
      waitUntil(`${login} has mail with ${pattern}`, () => messagesTo(login).map((mail) => mail.match(pattern)?.[0]).filter(Boolean)[nth]),
    stop: () => server.kill("SIGKILL"),
  };
}

/** Starts the server and makes it the cluster's email provider. */
export async function startMailbox(cluster) {
  const server = await startMailServer();
  const config = JSON.stringify({ SMTP_SERVER: "127.0.0.1", SMTP_PORT: server.port, EMAIL_FROM: "otp@example.com" });
  await cluster.call("/system/setProvider", { name: "mail", type: "email", class: "SMTPEmailProvider", timeout: TIMEOUT_MS / 1000, config });
  return server;
}
