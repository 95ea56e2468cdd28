// The start of a member's process: its program, its environment, and its separation from the owner's process.
import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { Socket } from "node:net";
import path from "node:path";
import type { Launch } from "./options.ts";

/** These are meant for the owner: a debugger's port, a loader, the settings of another member, systemd's socket. */
const OWNERS_VARIABLE = /^(NODE_OPTIONS|NOTIFY_SOCKET|WATCH_REPORT_DEPENDENCIES|ETCD_.*)$/;

/** The process doesn't keep its owner alive. */
export function spawnMember({ flags, directory, heapMb }: Launch): ChildProcess {
  const heap = heapMb === undefined ? [] : [`--max-old-space-size=${heapMb}`];
  // In its own process group, so that Ctrl-C and Ctrl-Z in the terminal reach only the owner.
  const child = spawn(process.execPath, ["--max-semi-space-size=16", ...heap, programFile(), ...flags], {
    detached: true,
    env: environment(),
    stdio: ["pipe", "pipe", "pipe", "ipc"],
  });
  child.stdin?.on("error", () => undefined).end(JSON.stringify(directory)); // an early exit is reported as such
  child.unref();
  child.channel?.unref();
  for (const pipe of [child.stdout, child.stderr]) if (pipe instanceof Socket) pipe.unref();
  return child;
}

/** The program in a clone's sources, or in the package. In a bundle this file has another place, or none. */
function programFile(): string {
  const here: string | undefined = import.meta.filename;
  const program = here?.endsWith("/embedded/spawn.ts") ? "main.ts" : "../../programs/keelson-member.mjs";
  const file = here && path.resolve(path.dirname(here), program);
  if (file && existsSync(file)) return file;
  throw new Error(
    'keelson/embedded cannot find the program of its member, probably because a bundler has included the package. Keep "keelson" external: ' +
      'serverExternalPackages: ["keelson"] in Next.js, --external:keelson in esbuild, externals in webpack, ssr.external in Vite. ' +
      'Deploy all of node_modules: output: "standalone" in Next.js leaves the program out',
  );
}

/** The owner's environment, with the defaults that bin/keelson gives a member. */
function environment(): NodeJS.ProcessEnv {
  const { HOME, XDG_CACHE_HOME } = process.env;
  const cache = XDG_CACHE_HOME || (HOME && `${HOME}/.cache`);
  return {
    MALLOC_ARENA_MAX: "1",
    MIMALLOC_ARENA_RESERVE: "0",
    ...(cache && { NODE_COMPILE_CACHE: `${cache}/keelson` }),
    ...Object.fromEntries(Object.entries(process.env).filter(([name]) => !OWNERS_VARIABLE.test(name))),
  };
}
