// Data that enters and leaves the Kubernetes cluster: from a running etcd into a release, to a bucket, and back from there.
import assert from "node:assert/strict";
import { Client } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import type { Scenario } from "./kubernetes.ts";
import { NODE_ADDRESS } from "./node/network.ts";
import { NAME, Release } from "./release.ts";
import { rclone, S3_ENV, startS3 } from "./s3-server.ts";
import { Witness } from "./witness.ts";

const ETCD_URL = `http://${NODE_ADDRESS}:12379`;
const KEY = "app/from-etcd";
const VALUES = { replicas: 1, rclone: { existingSecret: "s3" } };

export const offCluster: Scenario = async (namespace, step) => {
  const release = new Release(namespace);
  const folder = `backups/${namespace.name}/${NAME}`;
  await using _s3 = await startS3("backups");
  let file = "";

  const assertRestored = async (): Promise<void> => {
    await release.ready(1);
    await using witness = new Witness(release);
    await witness.verify([KEY]);
  };
  const discard = async (): Promise<void> => {
    await release.uninstall();
    await release.deleteMemberClaims();
  };

  await step("restore.from fills a new release from a running etcd", async () => {
    const urls = [`--listen-client-urls=${ETCD_URL}`, `--advertise-client-urls=${ETCD_URL}`];
    await using _etcd = new RunningProgram("etcd", [`--data-dir=${temporaryDirectory()}`, ...urls]);
    await using client = new Client({ endpoints: [ETCD_URL] });
    await eventually("etcd takes a put", () => client.put(KEY, ""));
    const literals = Object.entries(S3_ENV).map(([key, text]) => `--from-literal=${key}=${text}`);
    await namespace.kubectl("create", "secret", "generic", "s3", ...literals);
    await release.apply("install", { ...VALUES, restore: { from: ETCD_URL }, backup: { copyTo: "s3://backups" } });
    await assertRestored();
  });

  await step("a backup is copied to the bucket", async () => {
    await namespace.kubectl("create", "job", "now", `--from=cronjob/${NAME}-backup`);
    await namespace.completes("now");
    [file = ""] = (await rclone("lsf", `:s3:${folder}`)).split("\n");
    assert.match(file, /^snapshot-\w+\.db$/);
  });

  await step("a copy that fails is a failed backup, and isn't saved again", async () => {
    await release.apply("upgrade", { backup: { copyTo: "unknown:" } }, "--no-hooks");
    await namespace.kubectl("create", "job", "failing", `--from=cronjob/${NAME}-backup`);
    await assert.rejects(namespace.completes("failing"), /Container copy .* failed with exit code/);
    await discard();
  });

  const restoring = (from: string) => ({ ...VALUES, backup: { enabled: false }, restore: { from } });
  await step("a missing file fails the install, and starts no member", async () => {
    await release.assertRefuses("install", restoring(`s3://${folder}/missing.db`), /etcd-restore/);
    assert.deepEqual(release.pods, []);
    await discard();
  });

  await step("restore.from fills a new release from the bucket, and from a signed URL", async () => {
    for (const from of [`s3://${folder}/${file}`, await rclone("link", `:s3:${folder}/${file}`, "--expire=1h")]) {
      await release.apply("install", restoring(from));
      await assertRestored();
      await discard();
    }
  });
};
