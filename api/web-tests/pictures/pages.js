// @ts-check
// Pages that show the company's data.

/** @import { Camera, Picture } from "./camera.js" */

import { ATTACKER, passwordOf, serialOf } from "./company.js";

/** @type {Record<string, Picture>} */
export const PAGES = {
  dashboard: { path: "?wait=true", width: 1140, shows: "Unknown user", from: "body", to: ".card-row + *" },
  tokens: { path: `tokens/${serialOf("alice")}`, width: 1160, shows: "Unlock", to: "tbody tr:nth-child(6)" },
  users: { path: "users?realm=office&wait=true", width: 1160, shows: "Invite all", to: "tbody tr:nth-child(8)" },
  person: { path: "users/office/alice", width: 1160, shows: "cannot log in", to: "main table" },
  "lost-phone": { path: "users/office/alice?ask=lost", shows: "Confirm the loss", fields: { type: "password", max_logins: "3" } },
  applications: { path: "applications?wait=true", shows: "wiki" },
  application: { path: "applications/vpn?wait=true", shows: "Members of vpn", to: "tbody tr:nth-child(4)" },
  realm: { path: "realms/office", shows: "Reachable" },
  invitations: { path: "invitations/new?realm=office", shows: "Not enrolled" },
  "self-service": { path: "self-service", shows: "Self-enrollment is on", to: "form.question" },
  leavers: { path: "leavers", shows: serialOf("marek") },
  protection: { path: "protection", shows: ATTACKER },
  history: { path: "history", width: 760, shows: "applications.vpn", to: ".findings li:nth-child(4)" },
  cluster: { path: "cluster", width: 760, shows: "Tolerates 1 failure", to: "main table" },
};

/**
 * Signs in as an enrolled user, and as a new one.
 * @param {Camera} camera
 * @param {import("./company.js").Company} company
 */
export async function photographPortal(camera, company) {
  const { page } = camera;
  /** @param {string} username */
  const fillSignIn = async (username) => {
    await page.context().clearCookies();
    await camera.open("/selfservice/login", 800);
    await camera.fill({ username, password: passwordOf(username) });
  };
  const submit = () => page.locator("[name=password]").press("Enter");
  const frame = { from: "body > header", to: "main" };

  await fillSignIn("bob");
  await camera.save("portal-sign-in", { ...frame, shows: "Sign in" });
  await submit();
  await camera.save("portal-code", { ...frame, shows: "Password accepted" });
  await page.getByLabel(/^Code/).pressSequentially(company.nextCode("bob"));
  await camera.save("portal", { ...frame, shows: "How to sign in" });
  await fillSignIn("zoe");
  await submit();
  await camera.save("portal-enroll", { ...frame, shows: "Aegis" });
}
