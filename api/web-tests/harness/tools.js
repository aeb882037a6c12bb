// Locates the external programs that the tests need.

import { existsSync } from "node:fs";
import { delimiter, resolve } from "node:path";

/** Returns the path of a program. Fails the test if the program is not installed. */
export function tool(name) {
  const path = process.env.PATH.split(delimiter).map((directory) => resolve(directory, name)).find(existsSync);
  if (!path) throw new Error(`not installed: ${name}. Run \`./test web\`, which installs what these tests need.`);
  return path;
}
