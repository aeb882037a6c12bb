// Launches the browser and collects errors from its pages.

import { createHash, createPublicKey } from "node:crypto";
import { fileURLToPath } from "node:url";

import { chromium } from "playwright-core";

import { TIMEOUT_MS } from "./cluster.js";
import { tool } from "./tools.js";

const FONTS = fileURLToPath(new URL("../fonts.conf", import.meta.url));

const keyHash = (pem) => createHash("sha256").update(createPublicKey(pem).export({ type: "spki", format: "der" })).digest("base64");

/** Starts the browser. Its profile and caches are in the cluster's directory. */
export function openBrowser({ dir, tls }, flags = /** @type {string[]} */ ([])) {
  const trust = tls ? [`--ignore-certificate-errors-spki-list=${keyHash(tls.server)}`] : [];
  process.env.TMPDIR = dir;
  return chromium.launch({
    executablePath: tool("/usr/bin/chromium-headless-shell"),
    args: ["--headless", "--disable-background-networking", "--disable-component-update", "--disable-sync", ...trust, ...flags],
    env: { ...process.env, FONTCONFIG_FILE: FONTS, XDG_CACHE_HOME: dir },
  });
}

/** Creates an isolated browser context. Pass session cookies to start signed in, and `ages` if timers of `page.clock` must fire. */
export async function createContext(browser, { cookies = [], ages = false, ...options } = {}) {
  const context = await browser.newContext({ locale: "en", viewport: { width: 1440, height: 900 }, ...options });
  context.setDefaultTimeout(TIMEOUT_MS);
  // A page that is older than two seconds asks for its node before it sends a form, and a click does not wait for that.
  // So that no test depends on its speed, pages age only through `agePage`.
  if (!ages) await context.addInitScript(() => Object.assign(performance, { age: 0, now: () => performance.age }));
  await context.addCookies(cookies);
  return context;
}

export const agePage = (page) => page.evaluate(() => void (performance.age += 3000));

/**
 * Opens a blank page and collects console messages, script errors and 5xx responses in `errors`. Ignores verbose
 * messages, which are only hints, such as that a password field should have a username field.
 */
export async function openPage(context) {
  const page = await context.newPage();
  const errors = [];
  page.on("console", (message) => message.type() === "verbose" || errors.push(`console: ${message.text()}`));
  page.on("pageerror", (error) => errors.push(`error: ${error}`));
  page.on("response", (reply) => {
    if (reply.status() >= 500) errors.push(`${reply.status()}: ${reply.request().method()} ${reply.url()}`);
  });
  return { page, errors };
}

const KEY = {
  protocol: "ctap2", transport: "usb", hasResidentKey: true, hasUserVerification: true, isUserVerified: true,
  automaticPresenceSimulation: true,
};

/** Attaches a virtual security key to a page. Returns a function that sends commands to the key. */
export async function plugInKey(page) {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("WebAuthn.enable");
  const { authenticatorId } = await devtools.send("WebAuthn.addVirtualAuthenticator", { options: KEY });
  return (command, more) => devtools.send(`WebAuthn.${command}`, { authenticatorId, ...more });
}
