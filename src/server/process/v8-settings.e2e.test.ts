import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

/** Prints the flags that `configureV8` sets under this version of V8, in a container of this size. */
function flagsUnder(version: string, containerBytes = 0): readonly string[] {
  const program = `const v8 = require("node:v8"), set = v8.setFlagsFromString;
    v8.setFlagsFromString = (flag) => (console.log(flag), set(flag));
    Object.defineProperty(process.versions, "v8", { value: "${version}" });
    process.constrainedMemory = () => ${containerBytes};
    import("${import.meta.resolve("./v8-settings.ts")}").then(({ configureV8 }) => configureV8());`;
  const { status, stdout, stderr } = spawnSync(process.execPath, ["-e", program], { encoding: "utf8" });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: "" }, "V8 knows each flag");
  return stdout.split("\n");
}

test("code is optimized early under this version of V8, but not under one that may lack the flags", () => {
  const isEarly = (version: string): boolean => flagsUnder(version).some((flag) => flag.includes("maglev"));
  assert.deepEqual([process.versions.v8, "99.1.2"].map(isEarly), [true, false]);
});

test("a member in a container of 1 GiB frees dead buffers at once", () => {
  assert.ok(flagsUnder(process.versions.v8, 2 ** 30).includes("--no-concurrent-array-buffer-sweeping"));
});

test("a member with 4 GiB collects less often for large values under this version of V8", () => {
  assert.ok(flagsUnder(process.versions.v8, 2 ** 32).includes("--external-memory-accounted-in-global-limit"));
});

test("on Bun and Deno, scheduling work never measures the heap", () => {
  const measurementsOn = (runtime: string): string => {
    const program = `const v8 = require("node:v8"), measure = v8.getHeapStatistics;
      let count = 0;
      v8.getHeapStatistics = () => (count++, measure());
      process.versions.${runtime} ??= "1";
      import("${import.meta.resolve("./collect-buffers.ts")}").then(({ collectBuffers, collectingClock }) => {
        collectBuffers(Infinity);
        count = 0;
        collectingClock.nextTurn(() => process.stdout.write(String(count)));
      });`;
    return spawnSync(process.execPath, ["-e", program], { encoding: "utf8" }).stdout;
  };
  assert.deepEqual(["node", "bun", "deno"].map(measurementsOn), ["1", "0", "0"]);
});
