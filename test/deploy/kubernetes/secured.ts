// Tests a Helm release with authentication and TLS certificates from Secrets, including recovery from quorum loss.
import assert from "node:assert/strict";
import path from "node:path";
import { Client } from "../../../src/client/index.ts";
import { eventually } from "../../support/eventually.ts";
import { runKeelson } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import type { Scenario } from "./kubernetes.ts";
import { CHART, NAME, Release } from "./release.ts";
import { Witness } from "./witness.ts";

const VALUES = {
  peers: { tlsSecret: "tls", existingSecret: "passwords" },
  clients: { tlsSecret: "tls", requireCertificate: true },
  auth: {
    users: {
      root: { password: { secret: "passwords", key: "root" } },
      ann: { password: { secret: "passwords", key: "ann" }, roles: ["app"] },
    },
    roles: { app: [{ type: "readwrite", prefix: "app/" }] },
  },
};
/** Kubernetes must not expand what looks like a variable. */
const PASSWORDS = { root: "a:b $(POD_NAME)", ann: "ann's", secret: "s".repeat(32) };

export const secured: Scenario = async (namespace, step) => {
  const release = new Release(namespace);
  const directory = temporaryDirectory();
  const file = (name: string) => ({ file: path.join(directory, name) });
  const hosts = `${release.serviceHost},*.${NAME}-peers.${namespace.name}.svc.cluster.local`;
  for (const words of [["ca"], ["member", "members", `--host=${hosts}`], ["client", "guest"]])
    assert.equal((await runKeelson(["cert", ...words, `--dir=${directory}`])).status, 0);
  const trust = { ca: file("ca.crt"), serverName: release.serviceHost };
  const tls = { ...trust, cert: file("guest.crt"), key: file("guest.key") };
  const access = { tls, credentials: { user: "ann", password: PASSWORDS.ann } };
  const endpoints = [`${release.serviceHost}:2379`];

  const assertGuarded = async (): Promise<void> => {
    for (const [options, refusal] of [
      [access, /permission denied/],
      [{ tls }, /permission denied/],
      [{ ...access, tls: trust }, /certificate/],
    ] as const) {
      await using client = new Client({ endpoints, ...options, dialTimeoutMs: 3000 });
      await eventually(`a put is rejected with ${refusal}`, async () => {
        await assert.rejects(client.put("other", ""), refusal);
      });
    }
  };

  await step("install three members", async () => {
    const files = { "ca.crt": "ca.crt", "tls.crt": "members.crt", "tls.key": "members.key" };
    const fromFiles = Object.entries(files).map(([key, name]) => `--from-file=${key}=${file(name).file}`);
    const literals = Object.entries(PASSWORDS).map(([key, text]) => `--from-literal=${key}=${text}`);
    await namespace.kubectl("create", "secret", "generic", "tls", ...fromFiles);
    await namespace.kubectl("create", "secret", "generic", "passwords", ...literals);
    await release.apply("install", VALUES);
    await release.ready(3);
  });

  await using witness = new Witness(release, access);
  await step("only a user with a certificate and a permission can write", async () => {
    await witness.verify();
    await assertGuarded();
  });

  await step("the upgrade and backup Jobs authenticate", async () => {
    await release.apply("upgrade", {
      auth: { roles: { app: [...VALUES.auth.roles.app, { type: "read", key: "k" }] } },
    });
    await using client = new Client({ endpoints, ...access });
    await eventually("the new permission holds", () => client.getKey("k"));
    await namespace.kubectl("create", "job", "now", `--from=cronjob/${NAME}-backup`);
    await namespace.completes("now");
  });

  await step("restore.from authenticates to a running cluster with a certificate", async () => {
    const restore = { from: `https://${release.serviceHost}:2379`, tlsSecret: "tls" };
    const values = JSON.stringify({ replicas: 0, backup: { enabled: false }, auth: VALUES.auth, restore });
    await namespace.succeeds("helm", ["install", "copy", CHART, "--values=-"], values);
    assert.match(namespace.logOf("copy-keelson-restore"), /Restored member copy-keelson-0 .* \d+ keys?/);
  });

  let survived: readonly string[] = [];
  await step("if two of three volumes are lost, the empty pods wait instead of bootstrapping a cluster", async () => {
    survived = [...witness.acknowledged];
    await witness.verify();
    // The claims are deleted while all pods are stopped. Otherwise one member could be replaced before the other is
    // lost.
    await release.apply("upgrade", { replicas: 0 });
    await release.ready(0);
    await release.assertRefuses("upgrade", { replicas: 1 }, /would lose the quorum.*3 members/);
    await namespace.kubectl("delete", "pvc", `data-${NAME}-0`, `data-${NAME}-1`);
    await release.apply("upgrade", { replicas: 3 }, "--no-hooks");
    for (const number of [0, 1])
      await eventually("the empty pod logs the recovery procedure", () =>
        namespace.kubernetes.kubelet.workerOf(release.pod(number)).log.includes("Recover without a majority"),
      );
    assert.ok(witness.clusterId);
    await witness[Symbol.asyncDispose]();
  });

  await step("a new cluster is restored from the surviving member's claim, including its users", async () => {
    await release.apply("upgrade", { replicas: 0 });
    await release.ready(0);
    await release.apply("upgrade", { backup: { survivor: 2 } });
    assert.match(await namespace.kubectl("logs", `job/${NAME}-survivor`), /survivor-2\.db: \d+ keys, revision/);
    await release.uninstall();
    await release.deleteMemberClaims();
    await release.apply("install", { ...VALUES, replicas: 2, restore: { file: "survivor-2.db" } });
    await release.ready(2);
    await using successor = new Witness(release, access);
    await successor.verify(survived);
    await assertGuarded();
    await release.assertRefuses("upgrade", { replicas: 1 }, /would lose the quorum.*restore a backup/);
  });

  await step("all members stop and start again", async () => {
    await using successor = new Witness(release, access);
    const ids = await successor.verify();
    await release.apply("upgrade", { replicas: 0 });
    await release.ready(0);
    await release.apply("upgrade", { replicas: 2 });
    await release.ready(2);
    assert.deepEqual(await successor.verify(), ids);
    await release.uninstall();
  });
};
