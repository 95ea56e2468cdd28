// The program of an embedded member's process. protocol.ts describes how it talks to its owner.
import { mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { messageOf } from "../base/index.ts";
import { packageVersion } from "../platform/package/index.ts";
import { loadConfig, runServer, type ServerConfig, ServerConfigError, type ServerEvents } from "../server/index.ts";
import { type PrivateDirectory, type Report, STOP_MS_MAX } from "./protocol.ts";
import { compareCluster } from "./recorded-cluster.ts";

// A service manager signals all processes of a service. The owner still needs its member then, to release locks.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => undefined);

try {
  const directory: PrivateDirectory = JSON.parse(readFileSync(0, "utf8"));
  const { config: loaded, warnings } = loadConfig(process.argv.slice(2), {});
  const isAlone = loaded.listenPeerUrls.every(({ socketFile }) => socketFile !== undefined);
  const config = { ...loaded, isAlone, endsSpaceAlarm: true };
  create(directory);
  const ownerGone = new Promise<void>((resolve) =>
    process.connected ? process.once("disconnect", resolve) : resolve(),
  );
  void ownerGone.then(() => setTimeout(() => abort(directory), STOP_MS_MAX));
  const events = eventsOf(config);
  process.exit(await runServer(config, { warnings, version: packageVersion(), events, ownerGone, isEmbedded: true }));
} catch (error) {
  if (!(error instanceof ServerConfigError)) throw error;
  report({ type: "refused", reason: error.message }, () => process.exit(2));
}

/**
 * This process creates the directory, because its owner could be killed between creating it and starting a process that
 * removes it.
 */
function create(directory: PrivateDirectory): void {
  try {
    mkdirSync(directory.path, { mode: 0o700 });
    process.on("exit", () => remove(directory));
    for (const [name, text] of Object.entries(directory.files))
      writeFileSync(path.join(directory.path, name), text, { mode: 0o600 });
  } catch (error) {
    throw new ServerConfigError(`cannot create a temporary directory; check TMPDIR: ${messageOf(error)}`);
  }
}

function remove(directory: PrivateDirectory): void {
  rmSync(directory.path, { recursive: true, force: true, maxRetries: 3 });
}

/** `process.exit` would wait for a write that hangs. */
function abort(directory: PrivateDirectory): void {
  remove(directory);
  process.kill(process.pid, "SIGKILL");
}

function eventsOf(config: ServerConfig): ServerEvents {
  let wasReady = false;
  return {
    waiting: () => report({ type: "listening" }),
    // The wrong `name` or `dir` looks like a move, which would replace a member.
    moved(cluster) {
      const { error } = compareCluster(config, cluster);
      if (error !== undefined) throw new ServerConfigError(error);
    },
    recovered(cluster) {
      const { error, warning } = compareCluster(config, cluster);
      if (warning !== undefined) console.error(warning);
      if (error !== undefined) report({ type: "refused", reason: error });
    },
    started: () => report({ type: "listening" }),
    leader: (member) => report({ type: "ready", isReady: wasReady && member !== "0" }),
    ready() {
      wasReady = true;
      report({ type: "ready", isReady: true });
    },
  };
}

/** `done` is also called if the owner is gone. */
function report(message: Report, done: () => void = () => undefined): void {
  process.send?.(message, undefined, {}, done);
}
