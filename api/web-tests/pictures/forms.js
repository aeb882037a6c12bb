// @ts-check
// Forms, filled in with the values of the guides' commands. None is saved.

/** @import { Page, Picture } from "./camera.js" */

const SECRET = "correct horse battery";
const TOKEN_FILE = `serial,key,type,digits,user
FT1000001,3132333435363738393031323334353637383930,hotp,6,alice
FT1000002,5f1c0e9a7b3d42e68810c4a95d27f3b06e91ac48,hotp,6,bob
FT1000003,c27a90d41e6b85f3307d9e12ab48c6f5d0937e21,hotp,6,carla
`;

/** @type {(title: string) => (page: Page) => Promise<void>} */
const expand = (title) => (page) => page.locator("summary", { hasText: title }).click();

/** @type {(name: string, type: string, fields: Record<string, string>) => Picture} */
const application = (name, type, fields) => ({ path: "applications?ask=create", shows: "New application", fields: { name, type, ...fields } });

/** @type {(kind: string, fields: Record<string, string>) => Picture} */
const resolver = (kind, fields) => ({ path: `stores/new?kind=${kind}`, shows: "Service account", fields });

/** @type {Record<string, Picture>} */
export const FORMS = {
  "app-radius": application("vpn", "radius", { address: "192.0.2.10", "groups[]": "vpn" }),
  "app-firewall": application("firewall", "radius", { address: "192.0.2.1", "groups[]": "vpn-staff" }),
  "app-openvpn": application("openvpn", "radius", { address: "192.0.2.10", "groups[]": "vpn" }),
  "app-ocserv": application("ocserv", "radius", { address: "192.0.2.10", "groups[]": "vpn" }),
  "app-ikev2": application("ikev2", "radius", { address: "192.0.2.30" }),
  "app-desktop": application("desktop", "radius", { address: "192.0.2.40", first_factor: "application" }),
  "app-ssh": application("ssh", "pam", { "groups[]": "admins", first_factor: "application" }),
  "app-api": application("sso", "api", { address: "192.0.2.50" }),
  "app-oidc": application("wiki", "oidc", { redirect_uris: "https://wiki.example.com/callback", "groups[]": "staff" }),
  "app-saml": {
    ...application("wiki", "saml", {
      entity_id: "https://wiki.example.com/mellon/metadata", acs_urls: "https://wiki.example.com/mellon/postResponse",
    }),
    to: ".field:has([name=acs_urls])",
  },
  "app-windows": application("windows", "api", { address: "10.20.0.0/16" }),
  "resolver-ad": resolver("ad", {
    LDAPURI: "ldaps://dc1.ad.example.com", LDAPBASE: "dc=ad,dc=example,dc=com", BINDDN: "tessera@ad.example.com", BINDPW: SECRET,
  }),
  "resolver-ldap": resolver("ldap", {
    LDAPURI: "ldap://ldap1.example.com,ldap://ldap2.example.com", LDAPBASE: "dc=example,dc=com", BINDDN: "cn=otp,dc=example,dc=com", BINDPW: SECRET,
  }),
  "resolver-scim": resolver("scim", { URL: "https://id.example.com/scim/v2", SECRET }),
  "resolver-custom": {
    ...resolver("scim", { URL: "http://127.0.0.1:8101", SECRET, GROUP_LOOKUP: "attribute" }),
    prepare: expand("Groups"), to: ".field:has([name=GROUP_LOOKUP])",
  },
  "resolver-entra": {
    ...resolver("entra", { TENANT: "TENANT_ID", DOMAIN: "example.com", CLIENT_ID: "CLIENT_ID", CLIENT_SECRET: SECRET, GROUP_NAMES: "vpn=GROUP_OBJECT_ID" }),
    prepare: expand("Groups"), to: ".field:has([name=GROUP_NAMES])",
  },
  policy: {
    path: "policies/new?scope=authentication&do=otppin%3D1", shows: "For alice", from: "form.rule h1", to: ".try-out",
    fields: { name: "vpn_pin", where: "office", from: "192.0.2.10", try_client: "192.0.2.10", try_user: "alice" },
  },
  administrator: {
    path: "administrators?ask=add", shows: "New administrator", from: "form.ask",
    fields: { username: "helen", password: SECRET, role: "helpdesk", "realms[]": "office" },
  },
  mail: {
    path: "messages/email/new", shows: "New mail server",
    fields: { name: "mail", SMTP_SERVER: "mail.example.com", SMTP_USER: "otp", SMTP_PASSWORD: SECRET, EMAIL_FROM: "otp@example.com", to: "alice@example.com" },
  },
  sink: { path: "sinks?ask=create", shows: "New event sink", from: "form.ask", fields: { name: "siem", url: "tls://siem.example.com:6514", format: "cef" } },
  "token-import": {
    path: "tokens/import", shows: "Import these 3", to: "main table",
    prepare: (page) => page.locator("[name=file]").setInputFiles({ name: "tokens.csv", mimeType: "text/csv", buffer: Buffer.from(TOKEN_FILE) }),
  },
};
