// The operations of the member table. They run in this order, and share a deployment until one of them has a problem.
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import path from "node:path";
import type { Client } from "../../../../src/client/index.ts";
import { eventually } from "../../../support/eventually.ts";
import { ETCD_35, skipWithoutEtcd35 } from "../../../support/system-programs.ts";
import { loadEntryPoint } from "../library.ts";
import { check, type Problem, ProblemError } from "../outcome.ts";
import type { Phases } from "../row.ts";
import { type Deployment, type Kind, numberedKeys, ROOT_USER, TIMEOUT_MS } from "./deployment.ts";

interface Context extends Phases {
  readonly deployment: Deployment;
  /** A new client for all members. */
  readonly client: Client;
}

export interface Operation {
  /** The only kind of deployment to which the operation applies. */
  readonly only?: Kind;
  run(context: Context): Promise<void>;
}

export const OPERATIONS: Readonly<Record<string, Operation>> = {
  put: {
    async run({ deployment, client, start }) {
      await start();
      for (const key of numberedKeys("put/", 20)) {
        await client.put(key, key);
        deployment.acknowledged.set(key, key);
      }
    },
  },
  range: {
    async run({ client, start }) {
      await start();
      for (const serializable of [false, true])
        assert.equal((await client.get("initial/", { prefix: true, serializable })).kvs.length, 1000);
    },
  },
  watch: {
    async run({ client, start }) {
      const { header } = await client.put("watched", "1");
      await start();
      const values: string[] = [];
      for await (const { events } of client.watch("watched", { startRevision: header.revision })) {
        if (values.push(...events.map(({ kv }) => kv.text)) >= 3) break;
        await client.put("watched", String(values.length + 1));
      }
      assert.deepEqual(values, ["1", "2", "3"]);
    },
  },
  lease: {
    async run({ client, start }) {
      await start();
      const lease = await client.lease(60);
      await client.put("leased/revoked", "", { lease });
      await client.put("leased/expiring", "", { ttlSeconds: 1 });
      assert.equal((await client.leaseTime(lease, { keys: true })).keys.length, 1);
      await lease.revoke();
      const areGone = async () => (await client.get("leased/", { prefix: true })).count === 0;
      await eventually("the keys are deleted", areGone, { timeoutMs: TIMEOUT_MS });
    },
  },
  login: {
    async run({ deployment, client, start, afterwards }) {
      await client.auth.enable();
      // After a restart, the members have not checked any password, so they must start their bcrypt threads.
      await restartMembers(deployment);
      await start();
      afterwards(async () => {
        await using root = deployment.connect({ credentials: ROOT_USER });
        if (deployment.kind !== "production") await root.auth.disable();
      });
      for (const endpoints of [
        deployment.cluster.clientUrls,
        ...deployment.members.map(({ clientUrl }) => clientUrl),
      ]) {
        await using user = deployment.connect({ endpoints, credentials: ROOT_USER });
        assert.ok(await user.getKey("initial/0"));
      }
    },
  },
  "go-client": {
    async run({ deployment, client, start }) {
      const missing = skipWithoutEtcd35();
      if (missing !== false) throw new Error(missing);
      await client.auth.addUser("app");
      for (const role of numberedKeys("role-", 10)) {
        await client.auth.addRole(role);
        await client.auth.grantRole("app", role);
      }
      await start();
      // Each command makes several calls on one client, which uses all members in turn. The first reads each role.
      const etcdctl = path.join(ETCD_35, "etcdctl");
      await deployment.runCommand(etcdctl, ["user", "get", "app", "--detail"]);
      await deployment.runCommand(etcdctl, ["lock", "job", "sleep", "0.2"]);
    },
  },
  "own-client": {
    only: "embedded",
    async run({ deployment, start, afterwards }) {
      const file = path.join(deployment.cluster.directory, "application.db");
      await start();
      const response = await fetch(deployment.cluster.member(0).peerUrl + encodeURI(file));
      const [problem]: readonly Problem[] = JSON.parse(await response.text());
      if (problem !== undefined) throw new ProblemError(problem);
      afterwards(() => checkBackup(deployment, file));
    },
  },
  defragmentation: {
    async run({ deployment, start }) {
      await start();
      for (const { clientUrl } of deployment.members) {
        await using client = deployment.connect({ endpoints: clientUrl });
        await client.maintenance.defragment();
      }
    },
  },
  backup: {
    async run({ deployment, start, afterwards }) {
      const file = path.join(deployment.cluster.directory, "backup.db");
      await start();
      await deployment.runCommand(path.join(deployment.directory, "bin/keelson"), ["snapshot", "save", file]);
      afterwards(() => checkBackup(deployment, file));
    },
  },
  restart: {
    async run({ deployment, start }) {
      await start();
      await restartMembers(deployment);
    },
  },
  snapshot: {
    only: "production",
    async run({ deployment, start }) {
      const { cluster } = deployment;
      const follower = cluster.member(2);
      deployment.setConnected(2, false);
      await Promise.all(cluster.members.slice(0, 2).map((member) => member.ready()));
      await using client = deployment.connect({ endpoints: cluster.clientUrls.slice(0, 2) });
      await deployment.putAll(client, numberedKeys("missed/", 100), "missed");
      // A member takes a snapshot every 10,000 entries, and retains the 5,000 entries before it.
      for (let batch = 0; batch < 32; batch++)
        await Promise.all(numberedKeys("absent/", 500).map((key) => client.delete(key)));
      await start();
      const logLength = follower.log.length;
      deployment.setConnected(2, true);
      await using reader = deployment.connect({ endpoints: follower.clientUrl });
      const hasCaughtUp = async () =>
        !follower.isRunning || (await reader.get("missed/99", { serializable: true })).count === 1;
      await eventually("the follower catches up", hasCaughtUp, { timeoutMs: TIMEOUT_MS });
      check(follower.log.includes("snapshot", logLength), "wrong result", "no snapshot was sent");
    },
  },
  // This one is last, because it leaves a large store behind.
  compaction: {
    async run({ deployment, client, start }) {
      const keys = numberedKeys("scattered/", 12_000);
      await deployment.putAll(client, keys, "a".repeat(3000));
      const revision = await deployment.putAll(
        client,
        keys.filter((_, index) => index % 2 === 0),
        "b".repeat(3000),
      );
      await start();
      await client.compact(revision, { physical: true }).catch((error) => {
        // Compaction under pressure may have been first.
        if (error.code !== "out-of-range") throw error;
      });
      await assert.rejects(client.get("scattered/0", { revision: revision - 1 }), { code: "out-of-range" });
    },
  },
};

/** Restarts one member at a time. */
async function restartMembers(deployment: Deployment): Promise<void> {
  for (const member of deployment.members) {
    check((await member.stop()) === 0, "exit");
    member.start();
    await member.ready();
  }
}

async function checkBackup(deployment: Deployment, file: string): Promise<void> {
  check(existsSync(file), "missing file", "backup");
  const { open } = await loadEntryPoint(deployment.directory, "keelson/embedded");
  await using restored = await open({
    restoreFrom: file,
    ...(deployment.kind === "production" && { credentials: ROOT_USER }),
  });
  await deployment.checkData(restored);
}
