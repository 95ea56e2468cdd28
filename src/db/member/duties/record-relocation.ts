// The entry of new peer URLs into the log, after all voters have moved (db/join/move.ts).
import type { Clock } from "../../../base/index.ts";
import type { Relocation } from "../../join/index.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const RETRY_MS = 500;

/** Retries until this member's store has all new URLs on disk, or `signal` aborts. Every mover does this. */
export async function recordRelocation(
  member: ReplicatedMember,
  relocation: Relocation,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    try {
      await member.linearize();
      for (const { id, from, to } of relocation) {
        // Any other URL is newer than the move.
        const listed = member.cluster.members().find((each) => each.id === id)?.peerUrls;
        if (listed?.join() === from.join()) await member.cluster.update(id, to, "cluster");
      }
      return await member.persist();
    } catch {
      await sleep(clock, RETRY_MS, signal); // no leader, or a slow one
    }
  }
}
