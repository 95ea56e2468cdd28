// Reads --initial-root-password-file, with which a new or restored cluster enables authentication before it serves.
import { existsSync } from "node:fs";
import { messageOf } from "../../base/index.ts";
import { BcryptThreads, PASSWORD_BYTES_MAX } from "../../db/api/index.ts";
import { readTextFile, SETTINGS_BYTES_MAX } from "../../platform/input/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { ServerConfig } from "../config/server-config.ts";
import { dataLayout } from "../identity/index.ts";

/** Throws ServerConfigError if the file is unusable, before a member with an empty directory waits for its peers. */
export function checkRootPassword(config: ServerConfig): void {
  if (!existsSync(dataLayout(config).identity)) readRootPassword(config);
}

/**
 * Returns the password, or undefined without the flag. Throws ServerConfigError, which never quotes the file. Even a
 * member that joins needs the file, because it can become the first leader.
 */
function readRootPassword({ rootPasswordFile: file }: ServerConfig): string | undefined {
  if (file === undefined) return undefined;
  try {
    const password = readTextFile(file, { bytesMax: SETTINGS_BYTES_MAX, requiresEnd: true }).trim();
    if (password === "") throw new Error("it is empty");
    if (/[\r\n]/.test(password)) throw new Error("it has several lines, but must contain only the password");
    if (Buffer.byteLength(password) > PASSWORD_BYTES_MAX)
      throw new Error(`the password is longer than ${PASSWORD_BYTES_MAX} bytes`);
    return password;
  } catch (error) {
    throw new ServerConfigError(`--initial-root-password-file ${file}: ${messageOf(error)}`);
  }
}

/** Like `readRootPassword`, but resolves with the password's bcrypt hash. */
export async function hashRootPassword(config: ServerConfig): Promise<string | undefined> {
  const password = readRootPassword(config);
  return password === undefined ? undefined : await new BcryptThreads().hash(password, config.bcryptCost);
}
