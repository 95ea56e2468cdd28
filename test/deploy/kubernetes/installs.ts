// An install with the default values, and one whose anti-affinity the scheduler can't satisfy.
import assert from "node:assert/strict";
import { eventually } from "../../support/eventually.ts";
import type { Scenario } from "./kubernetes.ts";
import { Release } from "./release.ts";
import { Witness } from "./witness.ts";

export const installs: Scenario = async (namespace, step) => {
  const release = new Release(namespace);

  await step("a default helm install starts three members on three nodes", async () => {
    await using witness = new Witness(release);
    await release.apply("install", {}, "--wait");
    await release.ready(3);
    await witness.verify();
    assert.equal(new Set(release.pods.map(({ spec }) => spec.nodeName)).size, 3);
    await release.uninstall();
  });

  await step("with antiAffinity=required, a second member stays off the only allowed node", async () => {
    const nodeSelector = { "kubernetes.io/hostname": "node-1" };
    await release.apply("install", { replicas: 2, antiAffinity: "required", nodeSelector, backup: { enabled: false } });
    const conditions = () => release.pods.flatMap(({ status }) => status.conditions ?? []);
    await eventually("the scheduler rejects a pod", () =>
      conditions().some(({ message }) => message?.includes("didn't match pod anti-affinity rules")),
    );
    await release.uninstall();
  });
};
