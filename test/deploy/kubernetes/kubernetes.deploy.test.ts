// Tests deploy/chart and the simulator Jobs on Kubernetes. docs/operate/kubernetes.md lists the limits of the fake
// kubelet.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { buildImage } from "../image.ts";
import { campaign } from "./campaign.ts";
import { defaults } from "./defaults.ts";
import { installs } from "./installs.ts";
import { type Kubernetes, Namespace, type Scenario, skipWithoutKubernetes, startKubernetes } from "./kubernetes.ts";
import { lifeCycle } from "./life-cycle.ts";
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
