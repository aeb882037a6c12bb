// A mail server, and what arrives there.

import { spawn } from "node:child_process";

import { PATIENCE, until } from "./cluster.js";
import { answers, reservePorts } from "./ports.js";
import { tool } from "./tools.js";

const END = "------------ END MESSAGE ------------";

const unquoted = (mail) =>
  /quoted-printable/i.test(mail) ? mail.replace(/=\r?\n/g, "").replace(/=([0-9A-F]{2})/g, (_, hex) => String.fromCharCode(parseInt(hex, 16))) : mail;

/** Starts it and makes it the cluster's provider. It ends with this process. */
export async function openMailbox(cluster) {
  const port = await reservePorts(1);
  const server = spawn(tool("aiosmtpd"), ["--nosetuid", "--listen", `127.0.0.1:${port}`], { env: { ...process.env, PYTHONUNBUFFERED: "1" } });
  process.on("exit", () => server.kill("SIGKILL"));
  let printed = "";
  server.stdout.on("data", (text) => (printed += text));
  await until("the mail server listens", () => answers(port));
  const config = JSON.stringify({ SMTP_SERVER: "127.0.0.1", SMTP_PORT: port, EMAIL_FROM: "otp@example.com" });
  await cluster.call("/system/setProvider", { name: "mail", type: "email", class: "SMTPEmailProvider", timeout: PATIENCE / 1000, config });
  const of = (login) => printed.split(END).slice(0, -1).filter((mail) => mail.includes(`To: ${login}@`)).map(unquoted);
  return {
    of,
    /** Waits for the n-th mail to somebody in which the pattern is found, and returns what it found. */
    finds: (login, pattern, nth = 0) =>
      until(`${login} has mail with ${pattern}`, () => of(login).map((mail) => mail.match(pattern)?.[0]).filter(Boolean)[nth]),
    stop: () => server.kill("SIGKILL"),
  };
}
