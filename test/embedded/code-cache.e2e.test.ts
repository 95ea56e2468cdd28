// Tests when the package's programs write their code cache. test/scripts/cached-start.e2e.test.ts tests the cache
// itself.
import assert from "node:assert/strict";
import { cpSync, globSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { freePorts } from "../support/cluster/ports.ts";
import { ROOT } from "../support/repository.ts";
import { RunningProgram, runProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";
import { project } from "./project.ts";

const bin = path.join(project, "node_modules", "keelson", "bin");
cpSync(path.join(ROOT, "bin"), bin, { recursive: true });
const keelson = path.join(bin, "keelson");

function newUser(): { readonly env: NodeJS.ProcessEnv; readonly inheritsEnv: false; readonly cwd: string } {
  const home = temporaryDirectory();
  return {
    env: { HOME: home, PATH: `${path.dirname(process.execPath)}:/usr/bin:/bin` },
    inheritsEnv: false,
    cwd: home,
  };
}

/**
 * Lists the programs in a user's code cache. The list would also reveal any use of Node's own compile cache, which
 * trusts any file that it finds.
 */
function cachedIn(home: string): readonly string[] {
  return globSync(".cache/keelson/*/*", { cwd: home })
    .map((file) => path.basename(file).replace(/-[0-9a-f]+$/, ""))
    .sort();
}

test("the embedded member's bundle initializes no Keelson module lazily, because that is slower", () => {
  const script = readFileSync(path.join(bin, "..", "dist", "programs", "keelson-member.js"), "utf8");
  const lazy = Array.from(script.matchAll(/= __esm\(\{\s+"([^"]+)"/g), ([, file = ""]) => file);
  assert.ok(
    lazy.some((file) => file.includes("/jose/")),
    "the pattern finds the lazy packages",
  );
  assert.deepEqual(
    lazy.filter((file) => file.startsWith("src/")),
    [],
  );
});

test("a CLI command writes its code cache only after it succeeds", async () => {
  const user = newUser();
  const [clients, peers] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const get = ["get", "a", `--endpoints=${clients}`];
  for (const words of [
    ["get", "--help"],
    [...get, "--command-timeout=100ms"],
  ])
    await runProgram(keelson, words, user);
  assert.deepEqual(cachedIn(user.cwd), []);

  const flags = [
    `--listen-client-urls=${clients}`,
    `--advertise-client-urls=${clients}`,
    `--listen-peer-urls=${peers}`,
  ];
  await using member = new RunningProgram(keelson, ["serve", ...flags], newUser());
  await member.prints(/"caller":"duties\.ts".*ready to serve/, { on: "stderr" });
  for (const start of ["first", "from the cache"]) {
    assert.equal((await runProgram(keelson, get, user)).status, 0, start);
    assert.deepEqual(cachedIn(user.cwd), ["keelson-keys"], start);
  }
});

test("an embedded member writes its code cache after startup", async () => {
  const user = newUser();
  const program = `const db = await (await import("keelson/embedded")).open(); await db.put("a", "b"); await db.stop();`;
  for (const start of ["first", "from the cache"]) {
    const { status, stderr } = await runProgram(process.execPath, ["-e", program], { ...user, cwd: project });
    assert.equal(status, 0, stderr);
    assert.deepEqual(cachedIn(user.cwd), ["keelson-member"], start);
  }
});
