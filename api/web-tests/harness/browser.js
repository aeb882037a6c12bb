// A browser whose pages are watched: what they complain about is a fault.

import { fileURLToPath } from "node:url";

import { chromium } from "playwright-core";

import { PATIENCE } from "./cluster.js";
import { tool } from "./tools.js";

const FONTS = fileURLToPath(new URL("../fonts.conf", import.meta.url));

/** Starts the browser. Its profile and caches are in the cluster's folder. */
export function openBrowser({ folder }) {
  process.env.TMPDIR = folder;
  return chromium.launch({
    executablePath: tool("/usr/bin/chromium-headless-shell"),
    args: ["--headless", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
    env: { ...process.env, FONTCONFIG_FILE: FONTS, XDG_CACHE_HOME: folder },
  });
}

/** A visitor of their own, who is signed in if there are cookies. */
export async function visitor(browser, { cookies = [], ...options } = {}) {
  const context = await browser.newContext({ locale: "en", viewport: { width: 1440, height: 900 }, ...options });
  context.setDefaultTimeout(PATIENCE);
  await context.addCookies(cookies);
  return context;
}

/**
 * Opens an empty page, and lists in `complaints` whatever goes wrong on it. What a browser only says when it is asked for
 * everything ("verbose") does not count: guesses about forms, such as that a password needs a name beside it.
 */
export async function openPage(context) {
  const page = await context.newPage();
  const complaints = [];
  page.on("console", (message) => message.type() === "verbose" || complaints.push(`console: ${message.text()}`));
  page.on("pageerror", (problem) => complaints.push(`error: ${problem}`));
  page.on("response", (reply) => {
    if (reply.status() >= 500) complaints.push(`${reply.status()}: ${reply.request().method()} ${reply.url()}`);
  });
  return { page, complaints };
}

const KEY = {
  protocol: "ctap2", transport: "usb", hasResidentKey: true, hasUserVerification: true, isUserVerified: true,
  automaticPresenceSimulation: true,
};

/** Gives a page a security key that exists only in the browser. Returns what sends commands to it. */
export async function plugInKey(page) {
  const devtools = await page.context().newCDPSession(page);
  await devtools.send("WebAuthn.enable");
  const { authenticatorId } = await devtools.send("WebAuthn.addVirtualAuthenticator", { options: KEY });
  return (command, more) => devtools.send(`WebAuthn.${command}`, { authenticatorId, ...more });
}
