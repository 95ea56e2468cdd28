// Reads that race the replication of a write. As soon as one member acknowledges the write, every kind of linearizable
// read is sent to the other members.
//
// A follower learns of a commit about one round trip after the leader, so a read that skips ReadIndex is stale here
// even without faults.
import { type Client, compare, op } from "../../../client/index.ts";
import { LONG_TTL_SECONDS, type RunStage } from "../stage.ts";
import { PRIVATE_PREFIX } from "../users.ts";

interface WrittenKey {
  readonly key: string;
  readonly lease: bigint;
}

/** Returns whether the write is visible through the reader's member. */
type FreshRead = (reader: Client, written: WrittenKey) => Promise<boolean>;

const READS: Readonly<Record<string, FreshRead>> = {
  "a get": async (reader, { key }) => (await reader.getKey(key)) !== undefined,
  "a count": async (reader, { key }) => (await reader.get(key, { countOnly: true })).count === 1,
  "a comparison": async (reader, { key }) =>
    (
      await reader
        .txn()
        .when(compare.version(key, "=", 1))
        .commit()
    ).succeeded,
  "a transaction of gets": async (reader, { key }) => {
    const { responses } = await reader
      .txn()
      .do(op.get(key, { serializable: true }), op.get(key))
      .commit();
    return responses.every((response) => response.type === "get" && response.count === 1);
  },
  "the keys of a lease": async (reader, { lease }) => (await reader.leaseTime(lease, { keys: true })).keys.length === 1,
};
const REQUEST_TIMEOUT_MS = 2000;
const PAUSE_MS_MAX = 1000;

export async function raceReadsWithWrites(stage: RunStage): Promise<void> {
  const random = stage.run.random("fresh reads");
  const clients = stage.initialMembers.map((member) =>
    stage.connect("root", { members: [member], requestTimeoutMs: REQUEST_TIMEOUT_MS }),
  );
  const race = async (key: string): Promise<void> => {
    // The leader acknowledges a write before any follower has applied it.
    const atLeader = clients[stage.initialMembers.indexOf(stage.run.leader ?? "")];
    const writer = atLeader !== undefined && random.chance(0.7) ? atLeader : random.pick(clients);
    const { id: lease } = await writer.grantLease(LONG_TTL_SECONDS);
    await writer.put(key, "fresh", { lease });
    const check = async (reader: Client, name: string, read: FreshRead): Promise<void> => {
      stage.expectEqual(
        `whether ${name} shows the acknowledged put of ${key}`,
        await read(reader, { key, lease }),
        true,
      );
      stage.counts["reads that raced a write"]++;
    };
    const readers = clients.length === 1 ? clients : clients.filter((client) => client !== writer);
    const checks = readers.flatMap((reader) => Object.entries(READS).map(([name, read]) => check(reader, name, read)));
    await Promise.all(checks.map((checking) => stage.tryCall(checking)));
  };
  for (let round = 1; stage.phase === "faults"; round++) {
    await stage.tryCall(race(`${PRIVATE_PREFIX}fresh/${round}`));
    await stage.run.sleep(random.integer({ from: 0, to: PAUSE_MS_MAX }));
  }
  for (const client of clients) client.close();
}
