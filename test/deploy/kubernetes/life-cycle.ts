// Tests the lifecycle of one Helm release under continuous writes, from install to restore. The steps run in order.
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { Section } from "../../docs/manual/page.ts";
import { eventually } from "../../support/eventually.ts";
import { pathOf } from "./api.ts";
import type { Scenario } from "./kubernetes.ts";
import { isReady, type Pod } from "./node/pod-spec.ts";
import { NAME, Release } from "./release.ts";
import { Witness } from "./witness.ts";

const uidsOf = (pods: readonly Pod[]): readonly string[] => pods.map(({ metadata }) => metadata.uid);

export const lifeCycle: Scenario = async (namespace, step) => {
  const { api, kubelet, storage } = namespace.kubernetes;
  const release = new Release(namespace);
  await using witness = new Witness(release);
  let ids: readonly bigint[] = [];
  let backedUp: readonly string[] = [];

  /** Resolves with the numbers of the pods whose member is new. */
  const verify = async (): Promise<readonly number[]> => {
    const before = ids;
    ids = await witness.verify();
    return ids.flatMap((id, number) => (before.includes(id) ? [] : [number]));
  };
  const scale = async (replicas: number): Promise<readonly number[]> => {
    const staying = uidsOf(release.pods.slice(0, replicas));
    await release.apply("upgrade", { replicas });
    await release.ready(replicas);
    assert.deepEqual(uidsOf(release.pods.slice(0, staying.length)), staying, "scaling restarts no pod");
    return verify();
  };

  /** Runs the manual's two commands that list and delete a quarantined directory. */
  const deleteMovedAside = async (pod: Pod): Promise<void> => {
    const { text } = new Section("kubernetes-backup", "Delete quarantined directories").next();
    const run = async (flag: string, directory = ""): Promise<string> => {
      const script = new RegExp(`-- node ${flag} '(.*)'`).exec(text)?.[1] ?? assert.fail(text);
      return (await kubelet.workerOf(pod).exec("node", flag, script.replace("member.removed-ID", directory))).stdout;
    };
    await run("--eval", /member\.removed-[\w-]+/.exec(await run("--print"))?.[0] ?? assert.fail("no directory"));
    assert.deepEqual((await run("--print")).match(/member[^']*/g), ["member"]);
  };

  await step("install one member, with --wait", async () => {
    await release.apply("install", { replicas: 1 }, "--wait");
    await release.ready(1);
    await verify();
    const { stdout, stderr } = await kubelet
      .workerOf(release.pod(0))
      .exec("keelson", "put", "a", "1", "--dial-timeout=1m", "--command-timeout=1m");
    assert.equal(stdout, "OK\n", stderr);
    assert.doesNotMatch(kubelet.workerOf(release.pod(0)).log, /ignoring the environment variable/);
  });

  await step("scaling from 1 to 3 to 5 replicas spreads the members over five nodes", async () => {
    assert.deepEqual(await scale(3), [1, 2]);
    assert.deepEqual(await scale(5), [3, 4]);
    assert.equal(new Set(release.pods.map(({ spec }) => spec.nodeName)).size, 5);
  });

  await step("scaling from 5 to 2, to 3 with a restart, and a rollback to 1 replica are rejected", async () => {
    const pods = uidsOf(release.pods);
    await release.assertRefuses("upgrade", { replicas: 2 }, /would lose the quorum.*5 members.*Go to 3 first/);
    await release.assertRefuses("upgrade", { replicas: 3, podLabels: { a: "b" } }, /quorum.*Use two upgrades/);
    const { stderr } = await namespace.run("helm", ["rollback", NAME, "1"]);
    assert.match(stderr, /leaves \d of 5 voting members running, and the quorum is 3/);
    await namespace.succeeds("helm", ["rollback", NAME]); // the rejected rollback stays pending and blocks upgrades
    assert.deepEqual(uidsOf(release.pods), pods);
  });

  await step("after scaling from 5 to 3 without hooks, 2 is rejected and an upgrade removes the members", async () => {
    await release.apply("upgrade", { replicas: 3 }, "--no-hooks");
    await release.ready(3);
    await release.assertRefuses("upgrade", { replicas: 2 }, /leaves \d of 5 voting members running/);
    assert.deepEqual(await scale(3), []);
  });

  await step("scaling from 3 to 5 reuses the retained claims, and scaling back to 3 works", async () => {
    await release.apply("upgrade", { backup: { schedule: "* * * * *", keep: 1 } }, "--no-hooks"); // for a later step
    assert.deepEqual(await scale(5), [3, 4]);
    assert.match(kubelet.workerOf(release.pod(4)).log, /quarantined the data of the removed member/);
    await deleteMovedAside(release.pod(4));
    assert.deepEqual(await scale(3), []);
    await release.assertRefuses("upgrade", { replicas: 1 }, /would lose the quorum.*3 members.*restore a backup/);
  });

  await step("a rolling upgrade preserves member IDs, and keeps two pods ready", async () => {
    const replaced = release.pods;
    // A pod counts from its first readiness to its deletion: on a busy machine, a probe may fail in between.
    const started = new Set(uidsOf(replaced));
    let readyMin = 3;
    const sampler = setInterval(() => {
      const present = release.pods.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
      for (const uid of uidsOf(present.filter(isReady))) started.add(uid);
      readyMin = Math.min(readyMin, uidsOf(present).filter((uid) => started.has(uid)).length);
    }, 10);
    try {
      const flags = { "quota-backend-bytes": 8_589_934_592 };
      await release.apply("upgrade", { flags });
      await release.ready(3, { replaced });
    } finally {
      clearInterval(sampler);
    }
    assert.equal(readyMin, 2);
    assert.deepEqual(await verify(), []);
    const metrics = await (await fetch(`http://${release.pod(0).status.podIP}:2381/metrics`)).text();
    assert.match(metrics, /^etcd_server_quota_backend_bytes 8589934592$/m);
  });

  await step("the disruption budget allows one eviction and rejects a second", async () => {
    const evict = ({ metadata: { name } }: Pod): Promise<unknown> =>
      api.call("POST", `${pathOf("pods", { namespace: namespace.name, name })}/eviction`, {
        ...{ apiVersion: "policy/v1", kind: "Eviction" },
        metadata: { name },
      });
    const [first, second] = [release.pod(1), release.pod(2)];
    // A finalizer keeps the first pod from being replaced until the second eviction has been tried.
    const setFinalizers = (list: readonly string[] | null): Promise<unknown> =>
      api.call("PATCH", pathOf("pods", first.metadata), { metadata: { finalizers: list } });
    await setFinalizers(["keelson.test/hold"]);
    await eventually("the budget allows an eviction", () => evict(first));
    await assert.rejects(evict(second), /would violate the pod's disruption budget/);
    await setFinalizers(null);
    await release.ready(3, { replaced: [first] });
    assert.deepEqual(await verify(), []);
  });

  await step("pod 0 loses its volume, and replaces its member", async () => {
    const lost = release.pod(0);
    await release.loseVolumes(lost);
    await release.ready(3, { replaced: [lost] });
    assert.deepEqual(await verify(), [0]);
  });

  await step("the CronJob backs up, and keeps only the newest backup", async () => {
    const statusOf = (field: string): Promise<string> =>
      namespace.kubectl("get", "cronjob", `${NAME}-backup`, `--output=jsonpath={.status.${field}}`);
    const succeeded = async (): Promise<boolean> => (await statusOf("lastSuccessfulTime")) !== "";
    await eventually("a scheduled backup has succeeded", succeeded, { intervalMs: 1000, timeoutMs: 300_000 });
    await namespace.kubectl(
      "patch",
      "cronjob",
      `${NAME}-backup`,
      "--field-manager=helm",
      '--patch={"spec":{"suspend":true}}',
    );
    // A backup whose member was stopped in an earlier step has left a failed pod, and its Job may be about to retry.
    await eventually("no backup runs", async () => (await statusOf("active")) === "", { intervalMs: 1000 });
    backedUp = [...witness.acknowledged];
    await namespace.kubectl("create", "job", "now", `--from=cronjob/${NAME}-backup`);
    await namespace.completes("now");
    const files = readdirSync(await storage.directoryOf({ namespace: namespace.name, name: `${NAME}-backups` }));
    assert.match(files.sort().join(), /^lost\+found,snapshot-\w+\.db$/);
    await verify();
  });

  const restore = { file: "latest", bumpRevision: 1_000_000_000 };
  await step("a restore is rejected in an upgrade, and while old claims exist", async () => {
    await release.assertRefuses("upgrade", { restore }, /runs only during `helm install`/);
    await release.uninstall();
    await witness[Symbol.asyncDispose]();
    await release.assertRefuses("install", { restore }, /the claim data-etcd-0 exists.*second cluster/);
  });

  await using successor = new Witness(release);
  await step("a restore creates a new cluster with the backup's keys", async () => {
    await release.deleteMemberClaims();
    await release.apply("install", { restore });
    await release.ready(3);
    await successor.verify(backedUp);
    assert.notEqual(successor.clusterId, witness.clusterId);
  });

  await step("the restore doesn't run again when pod 0 loses its volume", async () => {
    const lost = release.pod(0);
    await release.loseVolumes(lost);
    await release.apply("upgrade", { restore });
    await release.ready(3, { replaced: [lost] });
    await successor.verify([...backedUp, ...successor.acknowledged]);
    await release.uninstall();
  });
};
