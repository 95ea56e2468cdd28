// Tests moving data into and out of Kubernetes: migrating from a running etcd, backing up to an S3 bucket, and
// restoring from that bucket.
import assert from "node:assert/strict";
import { parse } from "yaml";
import { Client, CompactedError } from "../../../src/client/index.ts";
import { Section } from "../../docs/manual/page.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram, runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import type { Scenario } from "./kubernetes.ts";
import { NODE_ADDRESS } from "./node/network.ts";
import { NAME, Release } from "./release.ts";
import { rclone, S3_ENV, startS3 } from "./s3-server.ts";
import { Witness } from "./witness.ts";

const ETCD_URL = `http://${NODE_ADDRESS}:12379`;
const KEY = "app/from-etcd";
const ROOT = { user: "root", password: "generated" };

export const offCluster: Scenario = async (namespace, step) => {
  const release = new Release(namespace);
  const folder = `backups/${namespace.name}/${NAME}`;
  await using _s3 = await startS3("backups");
  const manual = new Section("migration", "On Kubernetes");
  const copyPassword = manual.next();
  const values = { ...parse(manual.next().text), replicas: 1, rclone: { existingSecret: "s3" } };
  let file = "";

  const createSecret = (name: string, entries: Readonly<Record<string, string>>): Promise<string> => {
    const literals = Object.entries(entries).map(([key, text]) => `--from-literal=${key}=${text}`);
    return namespace.kubectl("create", "secret", "generic", name, ...literals);
  };
  const assertRestored = async (): Promise<void> => {
    await release.ready(1);
    await using witness = new Witness(release, { credentials: ROOT });
    await witness.verify([KEY]);
  };
  const discard = async (): Promise<void> => {
    await release.uninstall();
    await release.deleteMemberClaims();
  };

  await step("a migrated release works without etcd's Secret, and a resumed watch fails as compacted", async () => {
    const urls = [`--listen-client-urls=${ETCD_URL}`, `--advertise-client-urls=${ETCD_URL}`];
    await using _etcd = new RunningProgram("etcd", [`--data-dir=${temporaryDirectory()}`, ...urls]);
    await using source = new Client({ endpoints: [ETCD_URL] });
    const { header } = await eventually("etcd accepts a put", () => source.put(KEY, ""));
    for (const words of [`user add root:${ROOT.password}`, "user grant-role root root", "auth enable"])
      assert.equal((await runProgram("etcdctl", [`--endpoints=${ETCD_URL}`, ...words.split(" ")])).status, 0);
    await createSecret("my-etcd", { "etcd-root-password": ROOT.password });
    await createSecret("s3", S3_ENV);

    await namespace.paste(copyPassword.text);
    await release.apply("install", { ...values, restore: { from: ETCD_URL }, backup: { copyTo: "s3://backups" } });
    await namespace.kubectl("delete", "secret", "my-etcd");
    await assertRestored();

    // Resume a watch that has seen one more etcd revision than the backup contains.
    await using client = new Client({ endpoints: [`${release.serviceHost}:2379`], credentials: ROOT });
    await assert.rejects(async () => {
      for await (const _ of client.watch("app/", { prefix: true, startRevision: header.revision + 2 })) break;
    }, CompactedError);
  });

  await step("a backup is copied to the bucket", async () => {
    await namespace.kubectl("create", "job", "now", `--from=cronjob/${NAME}-backup`);
    await namespace.completes("now");
    [file = ""] = (await rclone("lsf", `:s3:${folder}`)).split("\n");
    assert.match(file, /^snapshot-\w+\.db$/);
  });

  await step("a failed upload fails the backup Job without saving another snapshot", async () => {
    await release.apply("upgrade", { backup: { copyTo: "unknown:" } }, "--no-hooks");
    await namespace.kubectl("create", "job", "failing", `--from=cronjob/${NAME}-backup`);
    await assert.rejects(namespace.completes("failing"), /Container copy .* failed with exit code/);
    await discard();
  });

  const restoring = (from: string) => ({ ...values, backup: { enabled: false }, restore: { from } });
  await step("a missing backup file fails the install, and starts no member", async () => {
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
