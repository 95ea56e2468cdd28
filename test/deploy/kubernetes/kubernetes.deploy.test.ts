// Tests deploy/chart and the simulator Jobs on Kubernetes. docs/internals/testing.md lists the limits of the fake
// kubelet.
//
// A client writes while members are scaled, upgraded or replaced. At the end, every pod must have every acknowledged
// write, and all pods must have reported the same cluster ID.
//
// The scenarios cover:
// - Installation, scaling through 1, 3, 5, 3, 5 and 3 replicas, scaling to 0 and back, and the rejection of unsafe
//   scaling steps, rollouts and rollbacks.
// - A rolling update of a flag, a pod eviction, a lost volume, and larger volume claims.
// - A scheduled backup and restore, backups in SeaweedFS's S3 server, and recovery from one surviving member after the
//   loss of quorum.
// - The loss of all volumes, after which `restore.file=latest` must fail, and the revisions after a restore.
// - Upgrades from the 0.2.0 chart and binaries, including upgrades in which the chart is an aliased dependency of
//   another chart.
// - A copy of a Helm release in another namespace, and an installation over existing volume claims.
// - The defaults for Helm's `global` values and for `maxMovedAside` (the number of old data directories kept after
//   repairs). A new Helm release must use the new defaults, whereas an upgrade from the 0.3.0 chart or an installation
//   over existing volume claims must keep the old behaviour.
// - Migration from a running etcd with authentication enabled, after which an existing watcher must receive an error
//   instead of silently missing events.
// - Users and certificates from Secrets, and required pod anti-affinity.
// - A simulation that runs as an Indexed Job with four shards. One shard is killed, and the hash of the merged results
//   must equal the hash from a run without shards.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { buildImage } from "../image.ts";
import { campaign } from "./campaign.ts";
import { defaults } from "./defaults.ts";
import { installs } from "./installs.ts";
import { type Kubernetes, Namespace, type Scenario, skipWithoutKubernetes, startKubernetes } from "./kubernetes.ts";
import { lifeCycle } from "./life-cycle.ts";
import { lostVolumes } from "./lost-volumes.ts";
import { enterOwnNetwork } from "./node/network.ts";
import { offCluster } from "./off-cluster.ts";
import { secured } from "./secured.ts";
import { upgrades } from "./upgrades.ts";

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  "life-cycle": lifeCycle,
  upgrades,
  secured,
  "off-cluster": offCluster,
  installs,
  "lost-volumes": lostVolumes,
  defaults,
  campaign,
};

/**
 * An overall limit; each wait has its own, more descriptive timeout. Steps do not inherit this limit, so it is passed
 * to them explicitly.
 */
const LIMIT = { timeout: 1_500_000 };

const skip = skipWithoutKubernetes();
if (!skip) enterOwnNetwork(await buildImage());

// The scenarios mostly wait for probes and controllers, so they run concurrently.
describe("Kubernetes", { skip, concurrency: 3 }, () => {
  let kubernetes: Kubernetes;

  before(async () => {
    kubernetes = await startKubernetes(await buildImage());
  });

  after(() => kubernetes?.[Symbol.asyncDispose]());

  for (const [name, scenario] of Object.entries(SCENARIOS))
    test(name, LIMIT, async (context) => {
      const namespace = await Namespace.create(kubernetes, name);
      await scenario(namespace, async (step, action) => {
        let hasPassed = false;
        await context.test(step, LIMIT, async () => {
          await namespace.withDiagnostics(action);
          hasPassed = true;
        });
        assert.ok(hasPassed, `the step "${step}" failed`);
      });
    });
});
