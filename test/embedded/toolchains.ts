// The installed package under process managers, Yarn, TypeScript's CommonJS mode, Node 26.0, Bun and Deno. See
// installed.ts.
import assert from "node:assert/strict";
import { appendFileSync, copyFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { eventually } from "../support/eventually.ts";
import { entries, env, project, run, workshop } from "../support/installed-package.ts";
import { ROOT } from "../support/repository.ts";
import { RunningProgram, runProgram } from "../support/run-program.ts";
import { toolIn } from "./consumers.ts";
import { soak } from "./pm2/soak.ts";
import { processesIn } from "./processes.ts";

const OFFLINE = { DO_NOT_TRACK: "1", DENO_NO_UPDATE_CHECK: "1", YARN_ENABLE_TELEMETRY: "0" };

const RESTARTED = `import { open } from "keelson/embedded";
const db = await open({ dir: "data", releaseOnExit: true });
process.once("SIGUSR2", () => db.increment("restarts").then(() => process.kill(process.pid, "SIGUSR2")));
await db.lock("held", { ttlSeconds: 900 });
console.log("locked after", await db.increment("restarts", { by: 0 }));
setInterval(() => {}, 1000);`;

export function testToolchains(tarball: string, installed: () => Promise<void>): void {
  const linux = { skip: process.platform !== "linux" && "needs Linux" };

  test("pm2: four workers share a directory through kills, a reload and an upgrade", linux, async () => {
    await installed();
    await soak({
      keelson: path.join(project, "node_modules", "keelson"),
      pm2: toolIn("pm2"),
      seconds: 0,
      kills: 3,
      seed: 1,
    });
  });

  test(
    "nodemon: a restart handler can still use the member, and the new process acquires the lock",
    linux,
    async () => {
      await installed();
      const cwd = folder(project, "nodemon", { "app.mjs": RESTARTED });
      const words = [
        toolIn("nodemon/bin/nodemon.js"),
        "--no-update-notifier",
        "--verbose",
        "--ignore",
        "data/",
        "app.mjs",
      ];
      await using nodemon = new RunningProgram(process.execPath, words, { cwd, env, inheritsEnv: false });
      await nodemon.prints(/watching \d+ file/);
      await nodemon.prints("locked after 0");
      appendFileSync(path.join(cwd, "app.mjs"), "\n");
      await nodemon.prints("locked after 1");
      await nodemon.stop("SIGTERM");
      await eventually("no member is left", () => processesIn(path.join(cwd, "data")).length === 0);
    },
  );

  test("TypeScript 5 with module: commonjs finds the types of every entry, and its output runs", async () => {
    await installed();
    const main = `${entries.map((entry, at) => `import type * as entry${at} from "${entry}";`).join("\n")}
      import { Client } from "keelson";
      import { open } from "keelson/embedded";
      open().then(async (db) => {
        // @ts-expect-error: the types aren't "any"
        const count: string = await db.increment("count");
        console.log(count, db instanceof Client);
        await db.stop();
      });`;
    const cwd = folder(project, "commonjs", { "package.json": "{}", "main.ts": main });
    const flags = ["--module", "commonjs", "--target", "es2021", "--strict", "--skipLibCheck"];
    run("node", [toolIn("typescript-5/bin/tsc"), ...flags, "main.ts"], cwd);
    assert.equal(run("node", ["main.js"], cwd), "1 true\n");
  });

  test("the embedded smoke test passes under Yarn Plug'n'Play", async () => {
    await installed();
    const settings = {
      npmRegistryServer: run("npm", ["config", "get", "registry"], project).trim(),
      globalFolder: path.join(workshop, "yarn-cache"),
      enableTelemetry: false,
    };
    const cwd = folder(workshop, "yarn", {
      "package.json": JSON.stringify({ resolutions: withoutOtherSystems() }),
      "yarn.lock": "",
      ".yarnrc.yml": JSON.stringify(settings),
    });
    const yarn = toolIn("@yarnpkg/cli-dist/bin/yarn.js");
    run("node", [yarn, "add", `keelson@file:${tarball}`], cwd);
    assert.deepEqual(
      [".pnp.cjs", "node_modules"].map((name) => existsSync(path.join(cwd, name))),
      [true, false],
    );
    await tour(process.execPath, [yarn, "node"], cwd);
  });

  test("the embedded smoke test passes on the oldest supported version of Node", linux, async () => {
    const prefix = folder(workshop, "oldest-node", {});
    const name = `node-linux-${process.arch}`;
    const words = ["install", `--prefix=${prefix}`, "--no-audit", "--no-fund", "--prefer-offline", `${name}@26.0.0`];
    const { status, stderr } = await runProgram("npm", words, { env, inheritsEnv: false });
    assert.equal(status, 0, stderr);
    await tour(path.join(prefix, "node_modules", name, "bin", "node"), [], folder(project, "oldest-node", {}));
  });

  test("the embedded smoke test passes on Bun", async () => {
    await installed();
    await tour(toolIn("@oven/*/bin/bun"), ["--no-install"], folder(project, "bun", {}));
  });

  test("the embedded smoke test passes on Deno", async () => {
    await installed();
    await tour(toolIn("@deno/*/deno"), ["run", "-A", "--no-lock"], folder(project, "deno", {}));
  });
}

/** Yarn also looks up the native packages of other systems, which a registry's mirror may lack. */
function withoutOtherSystems(): Record<string, string> {
  const { packages } = JSON.parse(readFileSync(path.join(ROOT, "package-lock.json"), "utf8"));
  const others = Object.keys(packages).filter((at) => packages[at].os && !existsSync(path.join(project, at)));
  return Object.fromEntries(others.map((at) => [at.replace(/.*node_modules\//, ""), "link:./none"]));
}

function folder(parent: string, name: string, files: Readonly<Record<string, string>>): string {
  const directory = path.join(parent, name);
  mkdirSync(directory);
  for (const [file, text] of Object.entries(files)) writeFileSync(path.join(directory, file), text);
  return directory;
}

async function tour(runtime: string, words: readonly string[], cwd: string): Promise<void> {
  copyFileSync(path.join(import.meta.dirname, "tour.js"), path.join(cwd, "tour.mjs"));
  const options = { cwd, env: { ...env, ...OFFLINE, NO_COLOR: "1" }, inheritsEnv: false };
  const { status, stdout, stderr } = await runProgram(runtime, [...words, "tour.mjs"], options);
  assert.deepEqual({ status, stdout }, { status: 0, stdout: "Ada 1\n" }, stderr);
  assert.doesNotMatch(stderr, /ExperimentalWarning.*SQLite/);
  for (const dir of ["private", "shared"])
    await eventually("the member exits", () => !existsSync(path.join(cwd, dir, "run", "client.sock")));
}
