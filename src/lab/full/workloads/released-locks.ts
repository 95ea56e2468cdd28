// A client that releases locks and cancels waits during the faults, and then keeps running. The locks' TTL outlasts the
// run, so only the client can remove their keys. The keys must be gone within 20 seconds after service returns.
import type { Prng } from "../../../base/index.ts";
import type { Client } from "../../../client/index.ts";
import { LONG_TTL_SECONDS, type RunStage } from "../stage.ts";
import { LEASED_PREFIX } from "../users.ts";

export const RELEASED_PREFIX = `${LEASED_PREFIX}released/`;

const LOCKS = 3;
/** Shorter than most faults, so that releases fail. */
const REQUEST_TIMEOUT_MS = 400;
/** The client warns that a multiple of 1,000 looks like milliseconds. */
const TTL_SECONDS = LONG_TTL_SECONDS + 1;

/** Resolves when the client has given up all its locks, whether or not the releases have succeeded. */
export async function releaseDuringFaults(stage: RunStage): Promise<void> {
  const random = stage.run.random("released locks");
  const client = stage.connect("root", { requestTimeoutMs: REQUEST_TIMEOUT_MS });
  const names = Array.from({ length: LOCKS }, (_, index) => `${RELEASED_PREFIX}${index}`);
  // Each lock has a holder and a waiter.
  await Promise.all([...names, ...names].map((name) => contendBriefly(stage, client, name, random)));
}

/** Requests a lock. At a random time, releases the lock or cancels the wait. */
async function contendBriefly(stage: RunStage, client: Client, name: string, random: Prng): Promise<void> {
  const cancel = new AbortController();
  const { signal } = cancel;
  const acquiring = client.lock(name, { ttlSeconds: TTL_SECONDS, signal }).catch((error: unknown) => {
    if (error !== signal.reason) stage.noteError(error);
  });
  await stage.run.sleep(random.float() * stage.plan.faultsMs);
  cancel.abort();
  const lock = await acquiring;
  await lock?.release().catch((error: unknown) => {
    stage.noteError(error);
    stage.counts["failed releases of long-lived locks"]++;
  });
}
