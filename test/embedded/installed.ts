// The tests of keelson/embedded in the installed package: package managers, module systems and bundlers. They are part
// of test/package.e2e.test.ts, because only one file of a tier may pack the package.
import assert from "node:assert/strict";
import { cpSync, mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { buildSync } from "esbuild";
import { freePorts } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { env, project, run, workshop } from "../support/installed-package.ts";
import { RunningProgram, runProgram } from "../support/run-program.ts";
import { skipInShortRun } from "../support/short-run.ts";
import { consumers, installConsumers, toolIn } from "./consumers.ts";
import { EXAMPLES } from "./page.ts";
import { testToolchains } from "./toolchains.ts";

const BODY = `open().then(async (db) => {
  await db.put("greeting", "hello");
  console.log((await db.getKey("greeting")).text, db instanceof Client);
  await db.stop();
});`;
const PROGRAMS = {
  "program.mjs": `import { Client } from "keelson";\nimport { open } from "keelson/embedded";\n${BODY}`,
  "program.cjs": `const { Client } = require("keelson");\nconst { open } = require("keelson/embedded");\n${BODY}`,
};

const ROUTE = `import { database } from "../db.js";
export const dynamic = "force-dynamic";
export async function GET() {
  try {
    const db = await database();
    const visits = await db.update("visits", (kv) => String(Number(kv?.text ?? 0) + 1));
    return new Response((globalThis.edition ?? "first") + " edition, visit " + visits.text);
  } catch (error) {
    return new Response(error.message);
  }
}`;

interface NextServer extends AsyncDisposable {
  get(): Promise<string>;
}

const NEXT = path.join(consumers, "node_modules", "next", "dist", "bin", "next");
const nextOptions = {
  cwd: consumers,
  env: { ...env, NEXT_TELEMETRY_DISABLED: "1", NEXT_IGNORE_INCORRECT_LOCKFILE: "1" },
  inheritsEnv: false,
};

export function testInstalledEmbedded(tarball: string): void {
  const installed = installConsumers();

  test("keelson/embedded works from ESM and CommonJS, installed by npm", () => runPrograms(project));

  test("when esbuild bundles keelson/embedded, the error suggests --external:keelson", () => {
    for (const [format, outfile] of [
      ["esm", "out/bundle.mjs"],
      ["cjs", "out/bundle.cjs"],
    ] as const) {
      const stdin = { contents: PROGRAMS["program.mjs"], resolveDir: project };
      const options = {
        stdin,
        format,
        outfile,
        absWorkingDir: project,
        bundle: true,
        platform: "node",
        logLevel: "error",
      } as const;
      buildSync(options);
      assert.throws(
        () => run("node", [outfile], project),
        /^Error: keelson\/embedded cannot find .*--external:keelson/m,
      );
      buildSync({ ...options, external: ["keelson"] });
      assert.equal(run("node", [outfile], project), "hello true\n");
    }
  });

  test("keelson/embedded works from ESM and CommonJS, installed by pnpm with its defaults", async () => {
    await installed();
    const directory = path.join(workshop, "pnpm");
    mkdirSync(directory);
    writeFileSync(path.join(directory, "package.json"), "{}");
    const settings = [`--store-dir=${path.join(workshop, "store")}`, "--config.update-notifier=false"];
    run(toolIn("@pnpm/exe.*/pnpm"), ["add", ...settings, tarball], directory);
    runPrograms(directory);
  });

  const skip = skipInShortRun;
  describe("keelson/embedded under other tools", { skip }, () => testToolchains(tarball, installed));

  test("keelson/embedded in Next.js", { skip }, async (t) => {
    await installed();
    copyPackagesTo(consumers);
    write("db.js", EXAMPLES.nextDatabase);
    write("app/route.js", ROUTE);

    await t.test("without serverExternalPackages, the error names that setting", async () => {
      configureNext(EXAMPLES.nextConfig.replace('["keelson"]', "[]"));
      await using server = await startNext("dev");
      assert.match(await server.get(), /serverExternalPackages: \["keelson"\] in Next\.js/);
    });

    configureNext(EXAMPLES.nextConfig);
    await t.test("a standalone server retries after a rejection, and keeps its data through a build", async () => {
      {
        await using server = await deployStandalone();
        const hold = 'await (await import("keelson/embedded")).open({ dir: "data" }); console.log("open");';
        const words = ["--input-type=module", "-e", `${hold} process.stdin.resume();`];
        await using script = new RunningProgram(process.execPath, words, nextOptions);
        await script.prints("open");
        assert.match(await server.get(), /is in use by process/);
        await script.stop("SIGTERM");
        assert.equal(await server.get(), "first edition, visit 1");
      }
      await using server = await deployStandalone();
      assert.equal(await server.get(), "first edition, visit 2");
    });

    await t.test("the development server keeps its member when it loads the modules again", async () => {
      await using server = await startNext("dev");
      assert.equal(await server.get(), "first edition, visit 3");
      write("db.js", `${EXAMPLES.nextDatabase}globalThis.edition = "second";`);
      const answer = await eventually("the edit takes effect", async () => {
        const text = await server.get();
        return !text.startsWith("first edition") && text;
      });
      assert.match(answer, /^second edition, visit \d+$/);
    });
  });
}

function runPrograms(directory: string): void {
  for (const [file, text] of Object.entries(PROGRAMS)) {
    writeFileSync(path.join(directory, file), text);
    assert.equal(run("node", [file], directory), "hello true\n", file);
  }
}

function copyPackagesTo(directory: string): void {
  cpSync(path.join(project, "node_modules"), path.join(directory, "node_modules"), {
    recursive: true,
    force: false,
    filter: (file) => path.basename(file) !== ".bin",
  });
}

function write(file: string, text: string): void {
  mkdirSync(path.dirname(path.join(consumers, file)), { recursive: true });
  writeFileSync(path.join(consumers, file), text);
}

/** Also asks for a standalone server, and turns off Next's check for updates. */
function configureNext(config: string): void {
  write("given.config.js", config);
  write(
    "next.config.js",
    'import given from "./given.config.js";\nexport default { ...given, output: "standalone", experimental: { agentUpgrade: false } };',
  );
}

async function buildNext(): Promise<void> {
  const { status, stdout, stderr } = await runProgram(process.execPath, [NEXT, "build"], nextOptions);
  assert.equal(status, 0, stdout + stderr);
}

async function deployStandalone(): Promise<NextServer> {
  const standalone = path.join(consumers, ".next", "standalone");
  await buildNext();
  copyPackagesTo(standalone);
  return await startServer([path.join(standalone, "server.js")]);
}

function startNext(command: string): Promise<NextServer> {
  return startServer([NEXT, command, "--hostname=127.0.0.1"]);
}

async function startServer(words: readonly string[]): Promise<NextServer> {
  const [port] = await freePorts(1);
  const address = { HOSTNAME: "127.0.0.1", PORT: String(port) };
  const server = new RunningProgram(process.execPath, words, {
    ...nextOptions,
    env: { ...nextOptions.env, ...address },
  });
  await server.prints("Ready");
  return {
    get: async () => (await fetch(`http://127.0.0.1:${port}/`)).text(),
    [Symbol.asyncDispose]: async () => void (await server.stop("SIGTERM")),
  };
}
