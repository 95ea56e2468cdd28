// Deno cannot start a thread once the working directory is deleted, so on Deno the member's process leaves the directory
// that it has inherited from the application. Node and Bun need no such step (src/platform/threads).
import path from "node:path";
import { SOCKET_URL } from "../protocol.ts";

/** Match the flags that contain paths, and capture those paths. */
const PATH_PATTERNS = [/^--(?:[\w-]+-(?:file|dir)|log-outputs|access-log)=(.+)/gs, /\bunixs?:\/\/([^,]+)/g];
/** Standard streams, and the placeholders of inline secrets. */
const NOT_A_FILE = /^(?:default|stdout|stderr|<.*>)$/;

/** Leaves the working directory on Deno, unless one of the `flags`, which have the form `--name=value`, needs it. */
export function leaveDirectoryOnDeno(flags: readonly string[]): void {
  if (process.versions["deno"] !== undefined && !flags.some(hasRelativePath)) process.chdir("/");
}

/** Whether a flag names a relative path that the member uses after it has loaded its configuration. */
export function hasRelativePath(flag: string): boolean {
  const matches = PATH_PATTERNS.flatMap((pattern) => [...flag.replaceAll(SOCKET_URL, "").matchAll(pattern)]);
  const names = matches.flatMap(([, list = ""]) => list.split(","));
  return names.some((name) => !path.isAbsolute(name) && !NOT_A_FILE.test(name));
}
