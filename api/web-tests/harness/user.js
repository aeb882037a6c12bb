// Simulates a portal user who finds controls by their visible labels.

import { Administrator } from "./administrator.js";
import { fromBase32, nextCode } from "./code.js";
import { PASSWORD } from "./fixtures.js";

/** The self-service actions granted to test users. */
export const RIGHTS = `enrollTOTP, enrollFIDO2, enrollTAN, enrollEMAIL, edit_email=1, enrollPUSH, activate_PushToken, assign,
  setOTPPIN, otp_pin_minlength=4, setDescription, verify, resync, reset, disable, enable, delete, history`.replace("\n", "");

export class User extends Administrator {
  /** Browsers allow passkeys over plain HTTP only on `localhost`. */
  constructor(page, address, { keyboardOnly = false, javaScriptEnabled = true } = {}) {
    super(page, { keyboardOnly });
    this.page = page;
    this.site = address.replace("127.0.0.1", "localhost");
    this.hasScripts = javaScriptEnabled;
  }

  /** Clears cookies, signs in with the password and resets the click count. */
  async signIn(login, password = PASSWORD) {
    await this.page.context().clearCookies();
    await this.page.goto(`${this.site}/selfservice/`);
    await this.fill(/^(Username|Benutzername)/, login);
    await this.fill(/^Passwor[dt]/, password);
    await this.press("(Sign in|Anmelden)$");
    this.clicks = 0;
  }

  /** Signs in with a direct request, which is faster than using the form. */
  async signInDirectly(username, otp = "") {
    const context = this.page.context();
    await context.clearCookies();
    // Use the IP address: Playwright would ask the name server for the IPv6 address of `localhost` if /etc/hosts has none.
    const address = this.site.replace("localhost", "127.0.0.1");
    await this.page.request.post(`${address}/selfservice/login`, { form: { username, password: PASSWORD, otp }, maxRedirects: 0 });
    const cookies = await context.cookies();
    await context.clearCookies();
    await context.addCookies(cookies.map((cookie) => ({ ...cookie, domain: "localhost" })));
    await this.page.goto(`${this.site}/selfservice/`);
  }

  /** Types a code and submits it. With JavaScript, the form submits automatically. */
  async enterCode(code, label = /^Code/) {
    await this.fill(label, code);
    if (this.hasScripts) return;
    this.clicks++;
    await this.page.keyboard.press("Enter");
  }

  /** Scans the QR code, enters the first OTP and returns the seed. */
  async setUpPhone(midway) {
    const seed = fromBase32(await this.scanQrCode());
    await midway?.();
    await this.enterCode(nextCode(seed));
    return seed;
  }
}
