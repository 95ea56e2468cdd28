// Spawns a member process: locates its entry script, builds its environment, and detaches it from the application.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { assert } from "../base/index.ts";
import type { Launch, MemberProgram } from "./protocol.ts";

/**
 * Environment variables that the member must not inherit from the application. They configure things such as a debugger
 * port, a module loader, a different etcd member, or systemd's notification socket.
 */
const EXCLUDED_VARIABLE = /^((NODE|BUN)_OPTIONS|BUN_INSPECT.*|NOTIFY_SOCKET|WATCH_REPORT_DEPENDENCIES|ETCD_.*)$/;
/** The parts of NODE_OPTIONS that the member does inherit, because Yarn Plug'n'Play needs them to resolve packages. */
const YARN_OPTION = /--(require|experimental-loader|loader)[ =]("[^"]*\/\.pnp\.[\w.]+"|\S*\/\.pnp\.[\w.]+)/g;

/**
 * Paths relative to this module. `source` applies in a source checkout. `bundle` applies in the published package,
 * where this module is part of a chunk in dist/library that `keelson/testing` also uses.
 */
const FILES = {
  member: { source: "member/main.ts", bundle: "../programs/keelson-member.mjs" },
  detach: { source: "member/detach.ts", bundle: "../programs/keelson-detach.mjs" },
  manifest: { source: "../../package.json", bundle: "../../package.json" },
};

/**
 * Returns the member's entry script and version in this installation. The version is read from disk on every call,
 * because the package may have been upgraded since the application loaded it.
 */
export function ownProgram(): MemberProgram {
  const file = fileOf("member");
  const { version } = JSON.parse(readFileSync(fileOf("manifest"), "utf8"));
  const yarnOptions = process.env["NODE_OPTIONS"]?.match(YARN_OPTION) ?? [];
  return { version, file, nodeOptions: yarnOptions.join(" ") };
}

/**
 * Spawns a member process, which doesn't keep the application alive. For a shared member, the returned child is an
 * intermediate process (member/detach.ts) that passes its pipes on to the member, and exits immediately.
 */
export function spawnMember(launch: Launch, { file, nodeOptions }: MemberProgram): ChildProcess {
  assert(path.isAbsolute(launch.dir), "a member's directory doesn't depend on the working directory");
  assert(!launch.isTemporary || launch.shared === undefined, "a temporary directory is never shared");
  assert(!launch.isRestart || launch.restoreFrom === undefined, "a restart never restores a backup");
  const heap = launch.heapMb === undefined ? [] : [`--max-old-space-size=${launch.heapMb}`];
  // Without --max-semi-space-size, V8 would grow the member's young generation to 96 MiB.
  // The member ignores the --data-dir argument. It is there to identify the process in the output of `ps`.
  const args = ["--max-semi-space-size=16", ...heap, file, `--data-dir=${launch.dir}`];
  const env = environment();
  if (nodeOptions !== "") env["NODE_OPTIONS"] = nodeOptions;
  // `detached` gives the member its own process group, so that Ctrl-C and Ctrl-Z reach only the application.
  const child = spawn(process.execPath, launch.shared ? [fileOf("detach"), ...args] : args, {
    detached: true,
    env,
    stdio: launch.shared ? "pipe" : ["pipe", "pipe", "pipe", "ipc"],
  });
  // A write error means that the process has exited early, which the caller detects and reports.
  child.stdin?.on("error", () => undefined).end(JSON.stringify(launch));
  for (const handle of [child, child.channel, child.stdout, child.stderr]) unref(handle);
  return child;
}

/** Calls `handle.unref()` if that method exists. Bun's IPC channel lacks it. */
function unref(handle: object | null | undefined): void {
  if (handle && "unref" in handle && typeof handle.unref === "function") handle.unref();
}

/**
 * Returns the absolute path of one of FILES. Throws if it is missing, which happens when the application's bundler has
 * inlined this module: `import.meta.filename` then points elsewhere, or is undefined.
 */
function fileOf(name: keyof typeof FILES): string {
  const here: string | undefined = import.meta.filename;
  if (here) {
    const { source, bundle } = FILES[name];
    const isSourceCheckout = here.endsWith("/embedded/spawn.ts");
    const file = path.resolve(path.dirname(here), isSourceCheckout ? source : bundle);
    if (existsSync(file)) return file;
  }
  throw new Error(
    'keelson/embedded cannot find the program of its member, probably because a bundler has included the package. Keep "keelson" external: ' +
      'serverExternalPackages: ["keelson"] in Next.js, --external:keelson in esbuild, externals in webpack, ssr.external in Vite. ' +
      'Deploy all of node_modules: output: "standalone" in Next.js leaves the program out',
  );
}

/** Returns the application's environment without EXCLUDED_VARIABLE, plus the allocator defaults of bin/keelson. */
function environment(): NodeJS.ProcessEnv {
  return {
    MALLOC_ARENA_MAX: "1",
    MIMALLOC_ARENA_RESERVE: "0",
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !EXCLUDED_VARIABLE.test(name))),
  };
}
