// Tests an upgrade from the 0.2.0 chart and image, followed by typical operator actions.
import assert from "node:assert/strict";
import path from "node:path";
import { parseAllDocuments } from "yaml";
import { Client } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { Namespace, type Scenario } from "./kubernetes.ts";
import { releasedCheckout } from "./node/images.ts";
import { isReady } from "./node/pod-spec.ts";
import { parentChart } from "./parent-chart.ts";
import { CHART, NAME, Release } from "./release.ts";
import { Witness } from "./witness.ts";

const NO_BACKUPS = { backup: { enabled: false } };

export const upgrades: Scenario = async (namespace, step) => {
  const releasedChart = path.join(await releasedCheckout(), "deploy", "chart");
  const release = new Release(namespace);
  const get = (object: string, field: string): Promise<string> =>
    namespace.kubectl("get", object, `--output=jsonpath={${field}}`);
  await using witness = new Witness(release);
  let ids: readonly bigint[] = [];
  let secret = "";

  await step("a rollout from 0.2.0 stalls at the first pod, which says what to do, and the others serve", async () => {
    await new Release(namespace, releasedChart).apply("install", NO_BACKUPS);
    await release.ready(3);
    ids = await witness.verify();
    secret = await get(`secret/${NAME}-peers`, ".data");
    await release.apply("upgrade", { peers: { existingSecret: `${NAME}-peers` } });
    await eventually("the first pod says why", async () =>
      (await namespace.kubectl("logs", `${NAME}-2`)).includes("run 0.8.0 on all members"),
    );
    assert.deepEqual(release.pods.map(isReady), [true, true, false]);
    const before = witness.acknowledged.length;
    await eventually("another write is acknowledged", () => witness.acknowledged.length > before);
  });

  await step("0.2.0 upgrades with all pods stopped, and keeps the Secret that peers.existingSecret names", async () => {
    await release.apply("upgrade", { replicas: 0 });
    await release.ready(0);
    await release.apply("upgrade", { replicas: 3 });
    await release.ready(3);
    assert.deepEqual(await witness.verify(), ids);
    await release.apply("upgrade", {}, "--no-hooks");
    assert.equal(await get(`secret/${NAME}-peers`, ".data"), secret);
  });

  await step("a larger storage.size prints the commands that expand the claims, and no pod restarts", async () => {
    const uids = () => release.pods.map(({ metadata }) => metadata.uid);
    const [before, storage] = [uids(), { size: "16384Mi" }];
    const error = await release.assertRefuses("upgrade", { storage }, /can't grow the claims/);
    for (const command of /`(.*)`/.exec(error)?.[1]?.split(" && ") ?? [])
      await namespace.kubectl(...command.replaceAll("'", "").split(" ").slice(1));
    await release.apply("upgrade", { storage }, "--no-hooks", "--wait");
    assert.equal(await get(`pvc/data-${NAME}-2`, ".spec.resources.requests.storage"), "16Gi");
    assert.deepEqual(uids(), before);
    await release.assertRefuses("upgrade", { storage: { size: "8Gi" } }, /below the 16Gi/);
  });

  await step("a copy of the manifests in another namespace forms a separate cluster", async () => {
    const staging = await Namespace.create(namespace.kubernetes, `${namespace.name}-copy`);
    const objects = parseAllDocuments(await namespace.succeeds("helm", ["get", "manifest", NAME])).map((one) =>
      one.toJS(),
    );
    const secret = { apiVersion: "v1", kind: "Secret", metadata: { name: `${NAME}-peers` } };
    objects.push({ ...secret, data: JSON.parse(await get(`secret/${NAME}-peers`, ".data")) });
    const items = objects.map((one) => ({ ...one, metadata: { ...one.metadata, namespace: staging.name } }));
    const list = JSON.stringify({ apiVersion: "v1", kind: "List", items });
    await staging.succeeds("kubectl", ["create", "--filename=-"], list);
    const copy = new Release(staging);
    await staging.withDiagnostics(() => copy.ready(3));
    await using client = new Client({ endpoints: [`${copy.serviceHost}:2379`] });
    assert.deepEqual((await eventually("the copy serves", () => client.get("app/", { prefix: true }))).kvs, []);
    await staging.kubectl("delete", "statefulset", NAME);
    assert.deepEqual(await witness.verify(), ids);
  });

  await step("while pod 0 is down, only an upgrade that restarts pods is rejected", async () => {
    const setFinalizers = (list: string): Promise<string> =>
      namespace.kubectl("patch", "pod", `${NAME}-0`, "--type=merge", `--patch={"metadata":{"finalizers":${list}}}`);
    await setFinalizers('["keelson.test/hold"]'); // it keeps the pod from being replaced
    await namespace.kubectl("delete", "pod", `${NAME}-0`, "--wait=false");
    await eventually("pod 0 has stopped", () => release.pod(0).status.phase !== "Running");
    await eventually("the others are ready", () => release.pods.filter(isReady).length === 2);
    await release.assertRefuses(
      "upgrade",
      { podLabels: { a: "b" } },
      /stopping etcd-2 leaves 1 of 3.*start etcd-0 first/,
    );
    await release.apply("upgrade", { service: { annotations: { a: "b" } } });
    await setFinalizers("null");
  });

  await step("an install over old claims reuses their data, and never bootstraps an empty cluster", async () => {
    await release.ready(3);
    await release.uninstall();
    await namespace.kubectl("delete", "pvc", `data-${NAME}-0`);
    await release.assertRefuses(
      "install",
      { ...NO_BACKUPS, replicas: 1 },
      /would bootstrap an empty cluster.*set replicas=3/,
    );
    await release.apply("install", NO_BACKUPS);
    await release.ready(3);
    assert.deepEqual((await witness.verify()).slice(1), ids.slice(1));
    assert.doesNotMatch(await get(`statefulset/${NAME}`, ".spec.template"), /MAX_MOVED_ASIDE/);
  });

  await step(
    "a subchart from 0.2.0 keeps its names, and one added by an upgrade gets its own names and can restore",
    async () => {
      const stopped = { ...NO_BACKUPS, replicas: 0 };
      const restore = { from: `http://${release.serviceHost}:2379` };
      const values = JSON.stringify({ locks: stopped, config: { ...stopped, restore } });
      const apply = (command: string, chart: string) =>
        namespace.succeeds("helm", [command, "app", chart, "--values=-"], values);
      await apply("install", parentChart(releasedChart, "locks"));
      await apply("upgrade", parentChart(CHART, "locks"));
      await apply("upgrade", parentChart(CHART, "locks", "config"));
      assert.equal(await get("statefulsets", ".items[*].metadata.name"), `app-config app-keelson ${NAME}`);
      assert.match(namespace.logOf("app-config-restore"), /Restored member app-config-0 .* \d+ keys/);
      await release.uninstall();
    },
  );
};
