// Commits the new peer URLs to the member list after all voters have moved to new addresses (db/join/move.ts).
import type { Clock } from "../../../base/index.ts";
import type { Relocation } from "../../join/index.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const RETRY_MS = 500;

/**
 * Proposes a member update for each moved member, and retries until the new URLs are durable in this member's store or
 * `signal` aborts. Every member that has moved runs this.
 */
export async function recordRelocation(
  member: ReplicatedMember,
  relocation: Relocation,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    try {
      await member.linearize();
      for (const { id, from, to } of relocation) {
        // Replace only the old URLs. Any other value was written after the move, and must be kept.
        const listedUrls = member.cluster.members().find((each) => each.id === id)?.peerUrls;
        if (listedUrls?.join() === from.join()) await member.cluster.update(id, to, "cluster");
      }
      return await member.persist();
    } catch {
      await sleep(clock, RETRY_MS, signal); // no leader, or a slow one
    }
  }
}
