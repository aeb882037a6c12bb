// An SMTP server that captures messages.

import { spawn } from "node:child_process";

import { TIMEOUT_MS, waitUntil } from "./cluster.js";
import { isListening, reservePorts } from "./ports.js";
import { tool } from "./tools.js";

const END = "------------ END MESSAGE ------------";

const unquoted = (mail) =>
  /quoted-printable/i.test(mail) ? mail.replace(/=\r?\n/g, "").replace(/=([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(parseInt(hex, 16))) : mail;

/** Starts the server and makes it the cluster's email provider. The server is killed when this process exits. */
export async function startMailbox(cluster) {
  const port = await reservePorts(1);
  const server = spawn(tool("aiosmtpd"), ["--nosetuid", "--listen", `127.0.0.1:${port}`], { env: { ...process.env, PYTHONUNBUFFERED: "1" } });
  process.on("exit", () => server.kill("SIGKILL"));
  let printed = "";
  server.stdout.on("data", (text) => (printed += text));
  await waitUntil("the mail server is listening", () => isListening(port));
  const config = JSON.stringify({ SMTP_SERVER: "127.0.0.1", SMTP_PORT: port, EMAIL_FROM: "otp@example.com" });
  await cluster.call("/system/setProvider", { name: "mail", type: "email", class: "SMTPEmailProvider", timeout: TIMEOUT_MS / 1000, config });
  const messagesTo = (login) => printed.split(END).slice(0, -1).filter((mail) => mail.includes(`To: ${login}@`)).map(unquoted);
  return {
    messagesTo,
    /** Waits for the user's nth message that matches `pattern`, and returns the match. */
    waitForMatch: (login, pattern, nth = 0) =>
      waitUntil(`${login} has mail with ${pattern}`, () => messagesTo(login).map((mail) => mail.match(pattern)?.[0]).filter(Boolean)[nth]),
    stop: () => server.kill("SIGKILL"),
  };
}
