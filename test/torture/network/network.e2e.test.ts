// Runs a short version of `npm run torture -- --network-faults`, and tests the harness itself.
import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { Network } from "../../support/cluster/machines.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { torture } from "../run.ts";
import { summary } from "../summary.ts";
import { FAMILIES } from "./catalogue.ts";
import { whyNoHosts } from "./impairments.ts";
import { runPlantedFault } from "./planted-fault.ts";

const seed = Number(process.env["KEELSON_SEED"] ?? 20_261_226);
const TORTURE = path.resolve(import.meta.dirname, "../torture.ts");

describe("network fault injection", { skip: whyNoHosts() ?? false, concurrency: 2, timeout: 600_000 }, () => {
  test("one network fault from each family causes no violation, and every client recovers", async (t) => {
    const until = { networkFaults: Object.keys(FAMILIES).length };
    const options = { product: "keelson", seed, until, hosts: true, clients: 4, secure: true } as const;
    const result = await torture(options);
    const text = summary(result, options);
    for (const line of text.split("\n")) t.diagnostic(line);
    assert.deepEqual(result.violations, [], text);
    assert.equal(result.trials.filter(({ hits }) => hits > 0).length, until.networkFaults, text);
    assert.ok(result.acknowledgedWrites > 0 && result.transactions > 0 && result.leases > 0, text);
  });

  test("runTrial reports a fault that has no effect, and a cluster that does not recover", async () => {
    const { violations } = await runPlantedFault({}, () => {});
    assert.equal(violations[0], "planted: no effect in 1 s: drop");
    assert.match(violations[1] ?? "", /^planted: no service after healing in 1 s: m1, m2, the typed client .* etcd3$/);
  });

  test("killing the torture test with SIGKILL leaves no processes or files behind", async (t) => {
    const directory = temporaryDirectory();
    const run = spawn(process.execPath, [TORTURE, "--network-faults", "9", "--size", "2", "--verbose"], {
      env: { ...process.env, TMPDIR: directory },
    });
    t.after(() => run.kill("SIGKILL"));
    let output = "";
    for await (const chunk of run.stderr.iterator({ destroyOnReturn: false })) {
      output += chunk;
      if (output.includes("fault 1:")) break;
    }
    const started = descendantsOf(String(run.pid));
    assert.equal(started.filter((pid) => procFile(pid, "cmdline").includes("--data-dir")).length, 2, output);
    run.kill("SIGKILL");
    await once(run, "exit");
    // A zombie has no command line.
    while (started.some((pid) => procFile(pid, "cmdline") !== "")) await delay(50, undefined, { signal: t.signal });
    assert.deepEqual(readdirSync(directory), []);
  });

  test("--network-faults exits with an explanation if nft fails", () => {
    const directory = temporaryDirectory();
    writeFileSync(path.join(directory, "nft"), "#!/bin/sh\necho 'nft: unsupported' >&2; exit 1", { mode: 0o755 });
    const env = { ...process.env, PATH: `${directory}:${process.env["PATH"]}` };
    const { status, stderr } = spawnSync(process.execPath, [TORTURE, "--network-faults", "1"], {
      env,
      encoding: "utf8",
    });
    assert.match(stderr, /^torture: --network-faults needs Linux, .* nftables \(nft: unsupported\)\n$/);
    assert.equal(status, 2);
  });
});

test("Network.fromHub throws in a process that was not started by spawnOnHub", () => {
  assert.throws(() => Network.fromHub(), /only in the namespaces of spawnOnHub/);
});

function descendantsOf(parent: string): readonly string[] {
  const pids = readdirSync("/proc").filter((name) => /^\d+$/.test(name));
  const children = Map.groupBy(pids, (pid) => /^PPid:\s*(\d+)/m.exec(procFile(pid, "status"))?.[1]);
  const below = (pid: string): string[] => (children.get(pid) ?? []).flatMap((child) => [child, ...below(child)]);
  return below(parent);
}

/** Reads a file under /proc/PID. Returns an empty string if the process has exited. */
function procFile(pid: string, name: string): string {
  try {
    return readFileSync(`/proc/${pid}/${name}`, "utf8");
  } catch {
    return "";
  }
}
