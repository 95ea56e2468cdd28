// When `npm run setup` installs packages, and how it fails, tested with a fake npm. test/installation.e2e.test.ts uses
// the real one.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { IMITATE_NODE_24 } from "../support/old-node.ts";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const ESBUILD = `node_modules/@esbuild/${process.platform}-${process.arch}`;
const INSTALLING = "setup: installing the locked packages (npm ci, up to a minute)\n";

/** Installs everything except the package for another platform, and writes npm's record last. */
const FAKE_NPM = `#!/bin/sh
rm -rf node_modules
mkdir -p node_modules/library node_modules/binary ${ESBUILD}
[ -z "$IS_OFFLINE" ] || exit 1
grep -v foreign package-lock.json >node_modules/.package-lock.json
`;

function lockFile({ library = "1.0.0", binary = "1.0.0" }) {
  return `{ "packages": {
    "node_modules/foreign": { "version": "1.0.0", "optional": true },
    "node_modules/binary": { "version": "${binary}", "optional": true },
    "node_modules/library": { "version": "${library}" }
  } }`;
}

/** Creates a clone without dependencies or sources. */
function createClone() {
  const clone = temporaryDirectory();
  const file = (name: string) => path.join(clone, name);
  for (const name of ["bin", "3700kvstore", "run", "scripts"])
    cpSync(path.join(ROOT, name), file(name), { recursive: true });
  writeFileSync(file("scripts/bundle/main.mjs"), "");
  writeFileSync(file("package-lock.json"), lockFile({}));
  mkdirSync(file("tools"));
  writeFileSync(file("tools/npm"), FAKE_NPM, { mode: 0o755 });

  const setup = (variables = {}) => {
    const env = { PATH: `${file("tools")}:${process.env["PATH"]}`, ...variables };
    const { status, stderr } = spawnSync("node", [file("scripts/setup.mjs")], { env, encoding: "utf8" });
    return { status, stderr };
  };
  return { setup, file };
}

test("setup rejects an older Node in one line, and installs nothing", () => {
  const { setup, file } = createClone();
  const stderr = "setup: Keelson needs Node 26 or newer, but the node on PATH is v24.0.0\n";
  assert.deepEqual(setup(IMITATE_NODE_24), { status: 1, stderr });
  assert.equal(existsSync(file("node_modules")), false);
});

for (const { change, name, text } of [
  { change: "a locked version changes", name: "package-lock.json", text: lockFile({ library: "2.0.0" }) },
  { change: "an optional package's version changes", name: "package-lock.json", text: lockFile({ binary: "2.0.0" }) },
  { change: "npm has omitted a package", name: "node_modules/.package-lock.json", text: '{ "packages": {} }' },
  { change: "a package was deleted", name: "node_modules/library" },
  { change: "the packages are for another platform", name: ESBUILD },
]) {
  test(`setup installs the packages once, and again if ${change}`, () => {
    const { setup, file } = createClone();
    assert.deepEqual(setup(), { status: 0, stderr: INSTALLING });
    assert.deepEqual(setup(), { status: 0, stderr: "" });
    if (text === undefined) rmSync(file(name), { recursive: true });
    else writeFileSync(file(name), text);
    assert.deepEqual(setup(), { status: 0, stderr: INSTALLING });
  });
}

test("setup repeats an installation that failed", () => {
  const { setup } = createClone();
  const { status, stderr } = setup({ IS_OFFLINE: "yes" });
  assert.equal(status, 1);
  assert.match(stderr, /npm ci failed/);
  assert.deepEqual(setup(), { status: 0, stderr: INSTALLING });
});
