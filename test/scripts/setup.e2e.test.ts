// How `npm run setup` handles failures, tested with a fake npm. test/installation.e2e.test.ts uses the real one.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { ROOT } from "../support/repository.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

/** In the clone, it empties node_modules as `npm ci` does. The variable DOWNLOAD decides what happens to Node. */
const FAKE_NPM = `#!/bin/sh
if [ -d scripts ]; then rm -rf node_modules; exec mkdir node_modules; fi
bin=node_modules/$(grep -o 'node-[a-z0-9-]*' package.json)/bin
mkdir -p "$bin"
case $DOWNLOAD in
  works) ln -s "$REAL_NODE" "$bin/node" ;;
  broken) echo '#!/no/such/loader' >"$bin/node" && chmod +x "$bin/node" ;;
  fails) exit 1 ;;
esac
`;

const OLD_NODE = '#!/bin/sh\necho 20.1.0\necho "$0"\n';

const FAILURES = [
  { download: "fails", cause: /the download of Node [\d.]+ failed/ },
  { download: "broken", cause: /the downloaded Node [\d.]+ does not run on this system/ },
];

/** Creates a clone without dependencies or sources. The Node on its PATH is too old. */
function createClone() {
  const clone = temporaryDirectory();
  for (const name of ["bin", "3700kvstore", "run", "scripts"])
    cpSync(path.join(ROOT, name), path.join(clone, name), { recursive: true });
  for (const name of ["package.json", "package-lock.json", "scripts/bundle/main.mjs"])
    writeFileSync(path.join(clone, name), "{}");
  const tools = path.join(clone, "tools");
  mkdirSync(tools);
  writeFileSync(path.join(tools, "npm"), FAKE_NPM, { mode: 0o755 });
  writeFileSync(path.join(tools, "node"), OLD_NODE, { mode: 0o755 });

  const setup = (download: string, node = process.execPath) => {
    const env = { PATH: `${tools}:/usr/bin:/bin`, DOWNLOAD: download, REAL_NODE: process.execPath };
    const { status, stderr } = spawnSync(node, ["scripts/setup.mjs"], { cwd: clone, env, encoding: "utf8" });
    return { status, stderr };
  };
  return { setup, installed: (name: string) => path.join(clone, "node_modules", name) };
}

test("setup installs Node once, and again if it no longer runs", () => {
  const { setup, installed } = createClone();
  assert.equal(setup("works").status, 0);
  assert.deepEqual(setup("fails"), { status: 0, stderr: "" });

  rmSync(installed("node/bin/node"));
  writeFileSync(installed("node/bin/node"), "#!/bin/sh\nexit 1\n", { mode: 0o755 });
  assert.match(setup("works").stderr, /^setup: installing Node [^\n]*\n$/);
  assert.equal(realpathSync(installed(".bin/node")), process.execPath);
});

for (const { download, cause } of FAILURES) {
  test(`download ${download}: setup uses the user's Node, and says so once`, () => {
    const { setup, installed } = createClone();
    const { status, stderr } = setup(download);
    assert.equal(status, 0, stderr);
    assert.match(stderr, cause);
    assert.ok(stderr.includes(`Using your Node ${process.versions.node}`), stderr);
    assert.equal(realpathSync(installed(".bin/node")), process.execPath);
    assert.deepEqual(setup(download), { status: 0, stderr: "" });
  });

  test(`download ${download}: without a suitable Node, setup fails and can be repeated`, () => {
    const { setup, installed } = createClone();
    // Setup runs under the clone's previous Node, which `npm ci` deletes. Only the old one on the PATH is left.
    const previousNode = installed("node/bin/node");
    cpSync(process.execPath, previousNode);
    const { status, stderr } = setup(download, previousNode);
    assert.equal(status, 1, stderr);
    assert.match(stderr, cause);
    assert.match(stderr, /Install Node 26 or newer/);
    assert.equal(existsSync(installed(".keelson-setup")), false);

    assert.equal(setup("works").status, 0);
    assert.equal(existsSync(installed(".keelson-setup")), true);
  });
}
