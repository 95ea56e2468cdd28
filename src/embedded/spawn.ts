// The start of a member's process: its program, its environment, and its separation from the owner's process.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { assert } from "../base/index.ts";
import type { Launch, MemberProgram } from "./protocol.ts";

/** These are meant for the owner: a debugger's port, a loader, the settings of another member, systemd's socket. */
const OWNERS_VARIABLE = /^((NODE|BUN)_OPTIONS|BUN_INSPECT.*|NOTIFY_SOCKET|WATCH_REPORT_DEPENDENCIES|ETCD_.*)$/;
/** Under Yarn's Plug'n'Play, no package is found without these. */
const YARN_OPTION = /--(require|experimental-loader|loader)[ =]("[^"]*\/\.pnp\.[\w.]+"|\S*\/\.pnp\.[\w.]+)/g;

/** Paths from this file in a clone's sources, and from the package's chunk in dist/library, which `keelson/testing` shares. */
const FILES = {
  member: { source: "member/main.ts", bundle: "../programs/keelson-member.mjs" },
  detach: { source: "member/detach.ts", bundle: "../programs/keelson-detach.mjs" },
  manifest: { source: "../../package.json", bundle: "../../package.json" },
};

/** The program that is on disk now, which an installation may have replaced since this one was loaded. */
export function ownProgram(): MemberProgram {
  const file = fileOf("member");
  const { version } = JSON.parse(readFileSync(fileOf("manifest"), "utf8"));
  return { version, file, nodeOptions: process.env["NODE_OPTIONS"]?.match(YARN_OPTION)?.join(" ") ?? "" };
}

/** The process doesn't keep its owner alive. For a shared member it exits at once, and leaves its pipes to the member. */
export function spawnMember(launch: Launch, { file, nodeOptions }: MemberProgram): ChildProcess {
  assert(path.isAbsolute(launch.dir), "a member's directory doesn't depend on the working directory");
  assert(!launch.isTemporary || launch.shared === undefined, "a directory that is removed at the end isn't shared");
  assert(!launch.isRestart || launch.restoreFrom === undefined, "a restart never goes back to a backup");
  const heap = launch.heapMb === undefined ? [] : [`--max-old-space-size=${launch.heapMb}`];
  // The last word only labels the process.
  const words = ["--max-semi-space-size=16", ...heap, file, `--data-dir=${launch.dir}`];
  // In its own process group, so that Ctrl-C and Ctrl-Z in the terminal reach only the owner.
  const child = spawn(process.execPath, launch.shared ? [fileOf("detach"), ...words] : words, {
    detached: true,
    env: { ...environment(), ...(nodeOptions !== "" && { NODE_OPTIONS: nodeOptions }) },
    stdio: launch.shared ? "pipe" : ["pipe", "pipe", "pipe", "ipc"],
  });
  child.stdin?.on("error", () => undefined).end(JSON.stringify(launch)); // an early exit is reported as such
  for (const handle of [child, child.channel, child.stdout, child.stderr]) unref(handle);
  return child;
}

/** Bun's channel has no such method. */
function unref(handle: object | null | undefined): void {
  if (handle && "unref" in handle && typeof handle.unref === "function") handle.unref();
}

/** In a program's own bundle this file has another place, or none. */
function fileOf(name: keyof typeof FILES): string {
  const here: string | undefined = import.meta.filename;
  const relative = FILES[name][here?.endsWith("/embedded/spawn.ts") ? "source" : "bundle"];
  const file = here && path.resolve(path.dirname(here), relative);
  if (file && existsSync(file)) return file;
  throw new Error(
    'keelson/embedded cannot find the program of its member, probably because a bundler has included the package. Keep "keelson" external: ' +
      'serverExternalPackages: ["keelson"] in Next.js, --external:keelson in esbuild, externals in webpack, ssr.external in Vite. ' +
      'Deploy all of node_modules: output: "standalone" in Next.js leaves the program out',
  );
}

/** The owner's environment, with the defaults that bin/keelson gives a member. */
function environment(): NodeJS.ProcessEnv {
  return {
    MALLOC_ARENA_MAX: "1",
    MIMALLOC_ARENA_RESERVE: "0",
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OWNERS_VARIABLE.test(name))),
  };
}
