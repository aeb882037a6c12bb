// @ts-check
// Opens a page, fills in its form and saves a part of it.

import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";

import { tool } from "../harness/tools.js";

/** @typedef {import("playwright-core").Page} Page */
/**
 * @typedef {object} Frame
 * @property {string} shows Text that proves that the page is in the intended state.
 * @property {string} [from] Selector of the topmost element. Default: the main area.
 * @property {string} [to] Selector of the lowest element. Default: the same.
 */
/**
 * @typedef {object} Scene
 * @property {string} path Below /manage/.
 * @property {number} [width] Of the window.
 * @property {(page: Page) => Promise<unknown>} [prepare] Runs before the fields are filled in.
 * @property {Record<string, string>} [fields] Values by field name. A checkbox or radio button is chosen by its value.
 */
/** @typedef {Scene & Frame} Picture */

/** Text keeps its size in the manual's column. */
const WIDTH = 700;
/** Taller than any picture, so that nothing scrolls. */
const HEIGHT = 1200;
const MARGIN = 12;
/** Pictures stay in the Git history. */
const MAX_BYTES = 70_000;

/**
 * Without a border, a white screenshot looks like a part of the manual's page.
 * @param {Page} page
 * @param {Buffer} image
 */
async function withBorder(page, image) {
  const url = await page.evaluate(async (bytes) => {
    const bitmap = await createImageBitmap(new Blob([bytes]));
    const canvas = Object.assign(document.createElement("canvas"), { width: bitmap.width, height: bitmap.height });
    const pen = /** @type {CanvasRenderingContext2D} */ (canvas.getContext("2d"));
    pen.drawImage(bitmap, 0, 0);
    Object.assign(pen, { strokeStyle: "#bbb", lineWidth: 4 }).strokeRect(0, 0, bitmap.width, bitmap.height);
    return canvas.toDataURL();
  }, new Uint8Array(image));
  return Buffer.from(url.split(",")[1], "base64");
}

export class Camera {
  /** @type {Map<string, string[]>} The files so far, and the values that were typed for each. */
  taken = new Map();
  #errors;
  #options;

  /**
   * @param {Page} page
   * @param {string[]} errors Collects the page's errors.
   * @param {{site: string, directory: string, isDraft: boolean}} options
   */
  constructor(page, errors, options) {
    this.page = page;
    this.#errors = errors;
    this.#options = options;
  }

  /** @param {string} path */
  async open(path, width = WIDTH) {
    const url = this.#options.site + path;
    if (this.page.viewportSize()?.width !== width) await this.page.setViewportSize({ width, height: HEIGHT });
    const reply = await this.page.goto(url);
    assert.deepEqual([reply?.status(), reply?.url()], [200, url]);
  }

  /**
   * @param {string} name
   * @param {Picture} picture
   */
  async photograph(name, { path, width, prepare, fields = {}, ...frame }) {
    try {
      await this.open(`/manage/${path}`, width);
      await prepare?.(this.page);
      await this.save(name, frame, await this.fill(fields));
    } catch (cause) {
      throw new Error(`failed to make the picture ${name}`, { cause });
    }
  }

  /**
   * Returns the typed values, except for passwords.
   * @param {Record<string, string>} fields
   */
  async fill(fields) {
    const typed = [];
    for (const [name, value] of Object.entries(fields)) {
      const selector = `main [name="${name}"]:not([type=hidden])`;
      const field = this.page.locator(selector).first();
      const type = await this.page.evaluate((selector) => /** @type {HTMLInputElement?} */ (document.querySelector(selector))?.type, selector);
      assert.ok(type, `the form has no field ${name}`);
      if (type === "select-one") await field.selectOption(value);
      else if (type === "checkbox" || type === "radio") await this.page.locator(`${selector}[value="${value}"]`).check();
      else {
        await field.fill(value);
        if (type !== "password") typed.push(value);
      }
    }
    return typed;
  }

  /**
   * @param {string} name
   * @param {Frame} frame
   * @param {string[]} typed
   */
  async save(name, { shows, from = "main", to = from }, typed = []) {
    const { page } = this;
    await page.getByText(shows).filter({ visible: true }).first().waitFor();
    await page.waitForLoadState();
    await page.mouse.move(0, 0);
    const clip = await page.evaluate(({ from, to, margin }) => {
      if (document.activeElement instanceof HTMLElement) document.activeElement.blur();
      const alert = document.querySelector(".stop[role=alert], .notice .stop");
      if (alert?.checkVisibility()) throw new Error(`the page reports an error: ${alert.textContent}`);
      const [first, last] = [from, to].map((selector) => {
        const element = document.querySelector(selector);
        if (!element?.checkVisibility()) throw new Error(`the page does not show ${selector}`);
        if (selector !== "main") return element.getBoundingClientRect();
        // The main area can be taller than its contents.
        const parts = [...element.querySelectorAll("h1, p, li, dl, table, form, nav, a, .card, .note")].filter((part) => part.checkVisibility());
        const boxes = parts.map((part) => part.getBoundingClientRect()).filter(({ height }) => height > 1);
        const edges = (/** @type {"left" | "top" | "right" | "bottom"} */ side) => boxes.map((box) => box[side]);
        return { left: Math.min(...edges("left")), top: Math.min(...edges("top")), right: Math.max(...edges("right")), bottom: Math.max(...edges("bottom")) };
      });
      const [x, y] = [Math.max(0, Math.min(first.left, last.left) - margin), Math.max(0, first.top - margin)];
      // A margin below a row would show a slice of the next one.
      const bottom = last.bottom + (document.querySelector(to)?.matches("tr, li") ? 0 : margin);
      return { x, y, width: Math.max(first.right, last.right) + margin - x, height: bottom - y };
    }, { from, to, margin: MARGIN });
    assert.ok(clip.y + clip.height <= HEIGHT, `${name} is taller than the window`);
    let image = await page.screenshot({ clip });
    assert.deepEqual(this.#errors, []);
    if (!this.#options.isDraft) {
      image = execFileSync(tool("pngquant"), ["--nofs", "--strip", "64", "-"], { input: await withBorder(page, image) });
      assert.ok(image.length <= MAX_BYTES, `${name} has ${image.length} bytes`);
    }
    writeFileSync(join(this.#options.directory, `${name}.png`), image);
    this.taken.set(`${name}.png`, typed);
  }
}
