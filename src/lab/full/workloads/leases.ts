// The workloads with leases: a kept lease, the lock, the election, and its observer.
import { type Lock, op } from "../../../client/index.ts";
import { unlessFailed } from "../stage.ts";
import { ELECTION_NAME, FENCED_KEY, LEASED_PREFIX, LOCK_NAME } from "../users.ts";
import { type Actor, rest } from "./actor.ts";

export const DRAWN_TTL_SECONDS_MAX = 5;

/** Keeps a key alive for a while. Then it revokes the lease, or leaves it to expire. */
export async function leaseOnce(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const lease = await unlessFailed(client.lease(drawTtl(actor)));
  if (lease === undefined) return;
  const key = `${LEASED_PREFIX}key/${lease.id}`;
  if (await unlessFailed(client.put(key, "alive", { lease: lease.id }))) {
    stage.counts["leases kept"]++;
    await rely(actor, { key, lost: lease.lost, rounds: 30 });
  }
  if (random.chance(0.5)) lease.close();
  else await unlessFailed(lease.revoke());
}

export async function lockOnce(actor: Actor): Promise<void> {
  const { stage, client, random } = actor;
  const options = { ttlSeconds: drawTtl(actor) };
  const lock = await unlessFailed(
    random.chance(0.2) ? client.tryLock(LOCK_NAME, options) : client.lock(LOCK_NAME, options),
  );
  if (lock === undefined) return;
  stage.counts["locks acquired"]++;
  await hold(actor, { series: LOCK_NAME, held: lock, work: () => writeFenced(actor, lock) });
  await writeFenced(actor, lock); // also after a loss, as a careless program would
  await unlessFailed(lock.release());
}

export async function campaignOnce(actor: Actor): Promise<void> {
  const { stage, app, client } = actor;
  const leadership = await unlessFailed(client.campaign(ELECTION_NAME, app.name, { ttlSeconds: drawTtl(actor) }));
  if (leadership === undefined) return;
  stage.counts["campaigns won"]++;
  await hold(actor, {
    series: ELECTION_NAME,
    held: leadership,
    work: () => unlessFailed(leadership.proclaim(app.name)),
  });
  await unlessFailed(leadership.resign());
}

/** Follows the election's leader. It returns only if its first read fails. */
export async function observeOnce({ stage, app, client }: Actor): Promise<void> {
  const series = `${ELECTION_NAME}, as ${app.name} observed it`;
  const follow = async (): Promise<void> => {
    for await (const { createRevision } of client.observe(ELECTION_NAME, { signal: client.connection.ended })) {
      stage.evidence.fences.push({ series, app: app.name, fence: createRevision, at: stage.run.nowMs });
      stage.counts["leaders observed"]++;
    }
  };
  await unlessFailed(follow());
}

interface Tenure {
  readonly series: string;
  readonly held: Pick<Lock, "key" | "revision" | "lost">;
  readonly work: () => Promise<unknown>;
}

/** Works as the holder of a lock or a leadership, and reports its fence each time that it finds itself still the holder. */
function hold(actor: Actor, { series, held: { key, revision, lost }, work }: Tenure): Promise<void> {
  const { stage, app, random } = actor;
  stage.served(series, stage.run.nowMs);
  const onRound = async (): Promise<void> => {
    stage.evidence.fences.push({ series, app: app.name, fence: revision, at: stage.run.nowMs });
    if (random.chance(0.4)) await work();
  };
  return rely(actor, { key, lost, rounds: 8, onRound });
}

interface Reliance {
  readonly key: string;
  readonly lost: AbortSignal;
  /** The maximum. */
  readonly rounds: number;
  readonly onRound?: () => Promise<void>;
}

/** Relies on a leased key for some rounds, as long as `lost` allows. */
async function rely(actor: Actor, { key, lost, rounds, onRound }: Reliance): Promise<void> {
  const { stage, random } = actor;
  const leased = { key, lastsUntil: 0 };
  stage.evidence.leasedKeys.push(leased);
  for (let left = random.integer({ from: 1, to: rounds }); left > 0 && stage.phase !== "end"; left--) {
    if (lost.aborted) {
      stage.counts["leases reported lost"]++;
      return;
    }
    leased.lastsUntil = stage.run.nowMs;
    await onRound?.();
    await rest(actor);
  }
}

async function writeFenced({ stage, client }: Actor, { key, revision, held }: Lock): Promise<void> {
  const result = await unlessFailed(
    client
      .txn()
      .when(held)
      .do(op.put(FENCED_KEY, `${key}@${revision}`))
      .commit(),
  );
  if (result !== undefined) stage.counts[result.succeeded ? "writes under a lock" : "writes stopped by a fence"]++;
}

function drawTtl({ random }: Actor): number {
  return random.integer({ from: 2, to: DRAWN_TTL_SECONDS_MAX });
}
