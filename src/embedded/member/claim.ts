// The first half of an embedded member's program: it reads its settings and claims the directory, or exits.
import { existsSync, mkdirSync, readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { inUse, makeDirectory } from "../../db/adapters/files/index.ts";
import { packageVersion } from "../../platform/package/index.ts";
import { type Launch, STOP_MS_MAX } from "../protocol.ts";
import { AttachedPrograms, dismissIdleMember } from "./attached-programs.ts";
import { type Owner, parentProgram } from "./owner.ts";
import { MemberSockets } from "./sockets.ts";

/** Enough for a predecessor's shutdown whose transfer of leadership times out. */
const PREDECESSOR_MS = 2000;
/** Enough for one of several processes that try at the same moment to win. Their programs then retry. */
const RACE_MS = 50;

// A service manager and nodemon signal all processes of a service. The program still needs its member then, to release
// locks. See also starter.ts.
for (const signal of ["SIGINT", "SIGTERM", "SIGUSR2", "SIGHUP"]) process.on(signal, () => undefined);

export const launch: Launch = JSON.parse(readFileSync(0, "utf8"));
export const program = {
  version: packageVersion(),
  file: process.argv[1] ?? "",
  nodeOptions: process.env["NODE_OPTIONS"] ?? "",
};
export const owner: Owner = launch.shared
  ? new AttachedPrograms(program, launch.shared, launch.starter)
  : parentProgram(launch);
const cleanups = new DisposableStack();
process.on("exit", () => cleanups.dispose());
void owner.gone.then(() => setTimeout(abort, STOP_MS_MAX));

exitIfDataIsGone();
const claimed = await claimDirectory().catch((error: unknown) => {
  const subject = launch.isTemporary ? "cannot use a temporary directory; check TMPDIR" : `--data-dir ${launch.dir}`;
  return owner.report({ type: "refused", code: "other", reason: `${subject}: ${messageOf(error)}` });
});
if (!claimed) process.exit(2);
export const sockets: MemberSockets = claimed;

/** The programs notice the cause themselves. */
export function exitIfDataIsGone(): void {
  if (launch.isRestart && !existsSync(path.join(launch.dir, "member"))) process.exit(2);
}

/** Undefined if another process has it. */
async function claimDirectory(): Promise<MemberSockets | undefined> {
  const { dir, isTemporary, shared } = launch;
  // The program could be killed between creating a temporary directory and starting a process that removes it.
  if (isTemporary) {
    mkdirSync(dir, { mode: 0o700 });
    cleanups.defer(() => rmSync(dir, { recursive: true, force: true, maxRetries: 3 }));
  }
  makeDirectory(dir);
  if (!shared) dismissIdleMember(dir);
  const sockets = cleanups.use(new MemberSockets(dir, owner.accept));
  if (await sockets.open({ waitMs: shared ? RACE_MS : PREDECESSOR_MS })) return sockets;
  const reason = `--data-dir ${dir}: ${inUse(path.join(dir, "member")).message}`;
  await owner.report({ type: "in-use", code: "in-use", reason });
  return undefined;
}

/** `process.exit` would wait for a write that hangs. */
function abort(): void {
  cleanups.dispose();
  process.kill(process.pid, "SIGKILL");
}
