// Runs deploy/campaign-job.yaml, kills one of its shards, and merges the shards' reports.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { eventually } from "../../support/eventually.ts";
import { ROOT } from "../../support/repository.ts";
import { runKeelson } from "../../support/run-program.ts";
import type { Scenario } from "./kubernetes.ts";

const JOB = "keelson-campaign";
const SETTINGS = { seeds: "--seeds=1..40", jobs: "--jobs=1" };

interface Report {
  readonly interrupted: boolean;
  readonly totals: { readonly traceDigest: string };
}

export const campaign: Scenario = (namespace, step) =>
  step("four simulator shards, one of them killed, produce the same digest as a single run", async () => {
    const { kubelet, storage } = namespace.kubernetes;
    const startsOf = (index: number) =>
      kubelet.workersIn(namespace.name).filter(({ metadata }) => metadata.name.startsWith(`${JOB}-${index}-`));
    const manifest = readFileSync(path.join(ROOT, "deploy", "campaign-job.yaml"), "utf8")
      .replace(/--seeds=\S+/, SETTINGS.seeds)
      .replace(/--jobs=\S+/, SETTINGS.jobs);
    await namespace.succeeds("kubectl", ["apply", "--filename=-"], manifest);
    const reports = await eventually("the claim is bound", () =>
      storage.directoryOf({ namespace: namespace.name, name: JOB }),
    );
    const reportIn = (file: string): Report => JSON.parse(readFileSync(path.join(reports, file), "utf8"));

    // A shard writes its report after its first seed. The first one to do so has nine seeds to go.
    const isUnderWay = (index: number): boolean => {
      try {
        return reportIn(`shards/${index}.json`).interrupted;
      } catch {
        return false; // missing or empty
      }
    };
    const victim = await eventually("a shard is under way", () => [0, 1, 2, 3].find(isUnderWay) ?? false, {
      intervalMs: 10,
    });
    startsOf(victim)[0]?.kill();
    await namespace.completes(JOB);
    assert.deepEqual(
      [0, 1, 2, 3].map((index) => startsOf(index).length),
      [0, 1, 2, 3].map((index) => (index === victim ? 2 : 1)),
    );

    await namespace.kubectl("apply", `--filename=${path.join(ROOT, "deploy", "campaign-merge-job.yaml")}`);
    await namespace.completes(`${JOB}-merge`);
    const single: Report = JSON.parse((await runKeelson(["simulate", ...Object.values(SETTINGS), "--json"])).stdout);
    assert.match(single.totals.traceDigest, /^[0-9a-f]{8,}$/);
    assert.equal(reportIn("campaign.json").totals.traceDigest, single.totals.traceDigest);
  });
