// A release loses its only volume and starts empty, the backup runs again, and the operator restores. The steps run in
// order.
import assert from "node:assert/strict";
import type { Scenario } from "./kubernetes.ts";
import { NAME, Release } from "./release.ts";

/** The schedule is as rare as possible, so that only the test's own backups run. */
const VALUES = { replicas: 1, backup: { schedule: "0 0 29 2 *" } };

export const lostVolumes: Scenario = async (namespace, step) => {
  const release = new Release(namespace);
  let lastBackup = "";

  const keelson = async (...words: readonly string[]): Promise<string> => {
    const worker = namespace.kubernetes.kubelet.workerOf(release.pod(0));
    const { stdout, stderr } = await worker.exec("keelson", ...words, "--dial-timeout=1m", "--command-timeout=1m");
    return stdout + stderr;
  };
  /** Resolves with the name of the new file. */
  const backUp = async (job: string): Promise<string> => {
    await namespace.kubectl("create", "job", job, `--from=cronjob/${NAME}-backup`);
    await namespace.completes(job);
    const log = await namespace.kubectl("logs", `job/${job}`);
    return /saved at \/backups\/(\S+)/.exec(log)?.[1] ?? assert.fail(log);
  };
  const remove = async (): Promise<void> => {
    await release.uninstall();
    await release.deleteMemberClaims();
  };
  const restore = async (values: object): Promise<void> => {
    await release.apply("install", { ...VALUES, restore: values });
    await release.ready(1);
  };

  await step("after the volume is lost, the backup of the empty cluster makes restore.file=latest fail", async () => {
    await release.apply("install", VALUES);
    await release.ready(1);
    for (const value of ["old", "new"]) assert.equal(await keelson("put", "key", value), "OK\n");
    lastBackup = await backUp("before");
    const lost = release.pod(0);
    await release.loseVolumes(lost);
    await release.ready(1, { replaced: [lost] });
    await backUp("after");
    await remove();
    await release.assertRefuses("install", { ...VALUES, restore: { file: "latest" } }, /etcd-restore/);
    assert.match(namespace.logOf(`${NAME}-restore`), new RegExp(`but ${lastBackup} .* set restore.file to its name`));
    await remove();
  });

  let raised = 0;
  await step("a restore of the named file raises the revision", async () => {
    await restore({ file: lastBackup });
    assert.equal(await keelson("get", "key"), "key\nnew\n");
    raised = JSON.parse(await keelson("get", "key", "--write-out=json")).header.revision;
    assert.ok(raised > 1e12);
    assert.equal(await keelson("put", "key", "newer"), "OK\n");
    await backUp("recovered");
    await remove();
  });

  await step("after that recovery, restore.file=latest works, and a bumpRevision of 0 keeps the history", async () => {
    await restore({ file: "latest", bumpRevision: 0 });
    assert.equal(await keelson("get", "key"), "key\nnewer\n");
    assert.equal(await keelson("get", "key", `--rev=${raised}`), "key\nnew\n");
    await release.uninstall();
  });
};
