// Somebody in the portal, who also knows only the words on the page.

import { Administrator } from "./administrator.js";
import { codeNow, fromBase32 } from "./code.js";
import { PASSWORD } from "./office.js";

/** What the users of the tests may do. */
export const RIGHTS = `enrollTOTP, enrollFIDO2, enrollTAN, enrollEMAIL, edit_email=1, enrollPUSH, activate_PushToken, assign,
  setOTPPIN, otp_pin_minlength=4, setDescription, verify, resync, reset, disable, enable, delete, history`.replace("\n", "");

export class User extends Administrator {
  /** Browsers allow passkeys without encryption under the name `localhost` only. */
  constructor(page, address, { keysOnly = false, javaScriptEnabled = true } = {}) {
    super(page, { keysOnly });
    this.page = page;
    this.site = address.replace("127.0.0.1", "localhost");
    this.hasScripts = javaScriptEnabled;
  }

  /** Comes with a browser that knows nothing, and types the password. Clicks are counted from there. */
  async signsIn(login, password = PASSWORD) {
    await this.page.context().clearCookies();
    await this.page.goto(`${this.site}/selfservice/`);
    await this.types(/^(Login|Benutzername)/, login);
    await this.types(/^Passwor[dt]/, password);
    await this.presses("(Sign in|Anmelden)$");
    this.clicks = 0;
  }

  /** The same without a page, which is quicker. */
  async isSignedIn(username, otp = "") {
    const context = this.page.context();
    await context.clearCookies();
    // By address: Playwright would ask the name server for the IPv6 address of `localhost` if /etc/hosts has none.
    const address = this.site.replace("localhost", "127.0.0.1");
    await this.page.request.post(`${address}/selfservice/login`, { form: { username, password: PASSWORD, otp }, maxRedirects: 0 });
    const cookies = await context.cookies();
    await context.clearCookies();
    await context.addCookies(cookies.map((cookie) => ({ ...cookie, domain: "localhost" })));
    await this.page.goto(`${this.site}/selfservice/`);
  }

  /** Types a code, which sends itself if it can. */
  async enters(code, label = /^Code/) {
    await this.types(label, code);
    if (this.hasScripts) return;
    this.clicks++;
    await this.page.keyboard.press("Enter");
  }

  /** Scans the code on the page, and types what the app shows. Returns the seed. */
  async setsUpPhone(midway) {
    const seed = fromBase32(await this.scans());
    await midway?.();
    await this.enters(codeNow(seed));
    return seed;
  }
}
