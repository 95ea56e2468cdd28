// Tests mutual exclusion between this client's locks and those of other clients, with data keys under the lock prefix.
import assert from "node:assert/strict";
import path from "node:path";
import { after, before, describe, test } from "node:test";
import { Etcd3 } from "etcd3";
import { Client, op } from "../../../src/client/index.ts";
import { checkOut, LAST_RELEASE, skipWithout as skipWithoutRelease } from "../../releases/releases.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import { PRODUCTS } from "../../support/cluster/member-process.ts";
import { eventually } from "../../support/eventually.ts";
import { RunningProgram, runKeelson } from "../../support/run-program.ts";
import { skipWithout } from "../../support/system-programs.ts";

/** etcd3 puts its elections under this prefix. */
const NAME = "election/shared";

/** Each waits for the lock, and resolves with the function that releases it. */
const CONTENDERS = [
  { name: "etcdctl lock", skip: skipWithout("etcdctl"), acquire: byEtcdctl },
  { name: "an election of etcd3", skip: false, acquire: byEtcd3 },
  { name: `the client of ${LAST_RELEASE}`, skip: skipWithoutRelease(LAST_RELEASE), acquire: byRelease },
];

let released: Promise<{ readonly Client: typeof Client }> | undefined;

for (const product of PRODUCTS) {
  describe(`shared locks on ${product}`, { skip: product === "etcd" && skipWithout("etcd") }, () => {
    let cluster: Cluster;
    before(async () => {
      cluster = await Cluster.start({ product, size: 1 });
    });
    after(() => cluster?.stop());

    for (const { name, skip, acquire } of CONTENDERS) {
      test(`${name} and client.lock wait for each other`, { skip }, async () => {
        await using client = new Client({ endpoints: cluster.endpoints });
        const awaitKeys = (count: number) =>
          eventually(
            `${count} keys exist`,
            async () => (await client.get(`${NAME}/`, { prefix: true })).count === count,
          );
        await client.delete(NAME, { prefix: true });
        const log: string[] = [];
        const first = await client.lock(NAME);
        const theirs = acquire(cluster).finally(() => log.push("they hold"));
        await awaitKeys(2);
        await client.txn({ do: Array.from({ length: 100 }, (_, at) => op.put(`${NAME}/0${at}`, "data")) }).commit();
        const last = client.lock(NAME, () => log.push("we hold"));
        await awaitKeys(103);
        log.push("we release");
        await first.release();
        const release = await theirs;
        assert.equal((await client.lockHolder(NAME))?.revision, first.revision + 1);
        log.push("they release");
        await Promise.all([release(), last]);
        assert.deepEqual(log, ["we release", "they hold", "they release", "we hold"]);
      });
    }

    const skip = skipWithoutRelease(LAST_RELEASE);
    test(`a lock is mutually exclusive between current clients and a client of release ${LAST_RELEASE}`, {
      skip,
    }, async () => {
      await using old = await releasedClient(cluster.endpoints);
      await using first = new Client({ endpoints: cluster.endpoints });
      await using second = new Client({ endpoints: cluster.endpoints });
      const fences: number[] = [];
      const caller = async (client: Client): Promise<void> => {
        for (let round = 0; round < 3; round++) {
          await client.lock("account", async ({ revision }) => {
            fences.push(revision);
            const balance = Number((await client.getKey("balance"))?.text ?? 0);
            await client.put("balance", `${balance + 1}`);
          });
        }
      };
      await Promise.all(Array.from({ length: 16 }, () => [old, first, second].map(caller)).flat());
      assert.equal((await first.getKey("balance"))?.text, `${16 * 3 * 3}`);
      assert.deepEqual(
        fences,
        fences.toSorted((one, other) => one - other),
      );
    });

    test("keelson lock ignores data keys under the lock's prefix", async () => {
      await using client = new Client({ endpoints: cluster.endpoints });
      await client.put("users/1/address", "data");
      const { stdout } = await runKeelson(["lock", "--endpoints", cluster.endpoints, "users/1", "echo", "held"]);
      assert.equal(stdout, "held\n");
    });
  });
}

async function byEtcdctl({ endpoints }: Cluster): Promise<() => Promise<unknown>> {
  const program = new RunningProgram("etcdctl", ["--endpoints", endpoints, "lock", NAME]);
  await program.prints(NAME);
  return () => program.stop("SIGINT");
}

async function byEtcd3({ clientUrls }: Cluster): Promise<() => Promise<unknown>> {
  const client = new Etcd3({ hosts: [...clientUrls] });
  const campaign = await client.election(path.basename(NAME)).campaign("value").wait();
  return () => campaign.resign().finally(() => client.close());
}

async function releasedClient(endpoints: Cluster["endpoints"]): Promise<Client> {
  released ??= import(path.join(checkOut(LAST_RELEASE), "src", "client", "index.ts"));
  return new (await released).Client({ endpoints });
}

async function byRelease({ endpoints }: Cluster): Promise<() => Promise<unknown>> {
  const client = await releasedClient(endpoints);
  const lock = await client.lock(NAME);
  return () => lock.release().finally(() => client.close());
}
