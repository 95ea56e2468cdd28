// Runs one stage of one part of the platform tests. .ci/platforms calls it, and provides the namespaces and TMPDIR.
//
//   node test/platforms/main.ts prepare|test PART
import assert from "node:assert/strict";
import { mkdirSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import path from "node:path";
import { messageOf } from "../../src/base/index.ts";
import { findProgram } from "../support/system-programs.ts";
import { arm64 } from "./arm64.ts";
import { docker } from "./docker.ts";
import { kubernetes } from "./kubernetes.ts";
import { type Part, shell, step } from "./part.ts";
import { systemd } from "./systemd.ts";

const PARTS: Readonly<Record<string, Part>> = { systemd, docker, kubernetes, arm64 };

try {
  const [stage, name = ""] = process.argv.slice(2);
  const part = PARTS[name] ?? assert.fail(`there is no part "${name}"; choose from ${Object.keys(PARTS).join(", ")}`);
  const directory = path.join(tmpdir(), name);
  mkdirSync(directory, { recursive: true });
  process.chdir(directory);
  if (stage === "prepare") {
    const missing = part.programs.filter((program) => findProgram(program) === undefined);
    assert.ok(missing.length === 0, `${name} needs ${missing.join(", ")}: run .ci/install platforms`);
    await step(`prepare ${name}`, part.prepare);
  } else {
    assert.deepEqual(networkInterfaces(), {}, "a test needs a new network namespace: run .ci/platforms");
    await shell("ip link set lo up");
    await part.test();
  }
} catch (error) {
  console.error(messageOf(error));
  process.exit(1);
}
