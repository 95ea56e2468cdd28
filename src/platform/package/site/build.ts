// Builds the web pages on demand. Only a git clone needs this, because the npm package includes the built pages.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import path from "node:path";
import { text } from "node:stream/consumers";
import { PACKAGE_ROOT } from "../index.ts";

const SCRIPT = path.join(PACKAGE_ROOT, "scripts", "build-site.ts");

/** Builds in another process, which takes about a second. Rejects with the compiler's messages. */
export async function buildSiteIfStale(): Promise<void> {
  if (!existsSync(SCRIPT)) return;
  const child = spawn(process.execPath, [SCRIPT, "--if-stale"], { stdio: ["ignore", "ignore", "pipe"] });
  const [[status, signal], messages] = await Promise.all([once(child, "exit"), text(child.stderr)]);
  // Ctrl-C also interrupts this process, so it is not reported as a build failure.
  if (status !== 0 && signal !== "SIGINT") throw new Error(messages.trim() || `the build was killed by ${signal}`);
}
