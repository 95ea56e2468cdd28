// The defaults that differ between a new release and an existing one. No pod has to run, so none is scheduled.
import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { checkOut } from "../../releases/releases.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import type { Scenario } from "./kubernetes.ts";
import { parentChart } from "./parent-chart.ts";
import { CHART, NAME, Release } from "./release.ts";

const GLOBAL = { imageRegistry: "mirror.example", defaultStorageClass: "fast" };
/** The selector keeps the Job that binds the backup claim off the nodes, which lack its image. */
const STOPPED = { replicas: 0, image: { tag: "1" }, nodeSelector: { absent: "label" } };
const VALUES = { ...STOPPED, global: GLOBAL };

const OLD = { image: "keelson:1", storageClass: undefined, maxMovedAside: undefined };
const NEW = { image: "mirror.example/keelson:1", storageClass: "fast", maxMovedAside: "1" };

export const defaults: Scenario = async (namespace, step) => {
  const releasedChart = path.join(checkOut("756280a2"), "deploy", "chart");
  const release = new Release(namespace);
  const specOf = async (object: string) => JSON.parse(await namespace.kubectl("get", object, "--output=json")).spec;
  const settingsOf = async (name: string) => {
    const { template, volumeClaimTemplates } = await specOf(`statefulset/${name}`);
    const [{ image, env }] = template.spec.containers;
    const maxMovedAside = env.find(({ name }: { name: string }) => name === "ETCD_MAX_MOVED_ASIDE")?.value;
    return { image, storageClass: volumeClaimTemplates[0].spec.storageClassName, maxMovedAside };
  };

  await step("a release of 0.3.0 keeps its defaults through upgrades and a rollback", async () => {
    await new Release(namespace, releasedChart).apply("install", VALUES);
    await release.apply("upgrade", {});
    assert.deepEqual(await settingsOf(NAME), OLD);
    const notes = await namespace.succeeds("helm", ["upgrade", NAME, CHART, "--reset-then-reuse-values"]);
    assert.match(notes, /global.defaultStorageClass, global.imageRegistry: ignored/);
    assert.deepEqual(await settingsOf(NAME), OLD);
    await namespace.succeeds("helm", ["rollback", NAME, "1"]);
  });

  await step("an old release can opt in to global values, with the storage class only for new claims", async () => {
    await release.assertRefuses("upgrade", { useGlobals: true }, /a claim can't change its class/);
    await namespace.kubectl("delete", "statefulset", NAME, "--cascade=orphan");
    await release.apply("upgrade", { useGlobals: true, maxMovedAside: 1 });
    assert.deepEqual(await settingsOf(NAME), NEW);
    await release.uninstall();
  });

  await step("an upgrade keeps a new release's defaults, and the existing backup claim's storage class", async () => {
    await release.apply("install", { ...VALUES, peers: { existingSecret: "peers" } });
    await release.apply("upgrade", {});
    assert.deepEqual(await settingsOf(NAME), NEW);
    assert.equal((await specOf(`pvc/${NAME}-backups`)).storageClassName, "directories");
  });

  await step("a subchart added by an upgrade gets the new defaults, and an existing one keeps the old", async () => {
    const values = JSON.stringify({ global: GLOBAL, locks: STOPPED, config: STOPPED });
    const apply = (command: string, chart: string) =>
      namespace.succeeds("helm", [command, "app", chart, "--values=-"], values);
    await apply("install", parentChart(releasedChart, "locks"));
    await apply("upgrade", parentChart(CHART, "locks", "config"));
    assert.deepEqual([await settingsOf("app-locks"), await settingsOf("app-config")], [OLD, NEW]);
    assert.equal((await specOf("pvc/app-config-backups")).storageClassName, "fast");
  });

  await step("on OpenShift, members keep their user IDs, even when their StatefulSet is replaced", async () => {
    const onOpenShift = chartOnOpenShift();
    const userAfter = async (command: string, name: string, chart: string) => {
      const values = JSON.stringify({ ...STOPPED, replicas: 1, fullnameOverride: name });
      await namespace.succeeds("helm", [command, name, chart, "--values=-", "--no-hooks"], values);
      await namespace.kubectl("wait", `statefulset/${name}`, "--for=jsonpath={.status.replicas}=1", "--timeout=120s");
      return (await specOf(`statefulset/${name}`)).template.spec.securityContext.runAsUser;
    };
    assert.equal(await userAfter("install", "assigned", onOpenShift), undefined);
    assert.equal(await userAfter("install", "kept", CHART), 65532);
    assert.equal(await userAfter("upgrade", "kept", onOpenShift), 65532);
    await namespace.kubectl("delete", "statefulset", "kept", "--cascade=orphan");
    assert.equal(await userAfter("upgrade", "kept", onOpenShift), 65532);
  });
};

/**
 * Returns a copy of the chart that treats every cluster as OpenShift. Installing the OpenShift API instead would affect
 * the other scenarios.
 */
function chartOnOpenShift(): string {
  const chart = temporaryDirectory();
  cpSync(CHART, chart, { recursive: true });
  const file = path.join(chart, "templates", "_pods.tpl");
  writeFileSync(file, readFileSync(file, "utf8").replace('"security.openshift.io/v1"', '"apps/v1"'));
  return chart;
}
