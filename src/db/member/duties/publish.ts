// The publication of a member's name and client URLs in its cluster. Until then the member counts as not started.
import type { Clock } from "../../../base/index.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const RETRY_MS = 500;

interface Attributes {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/** Retries the proposal until it is applied, or `signal` aborts. Does nothing if the cluster knows them already. */
export async function publish(
  member: ReplicatedMember,
  { name, clientUrls }: Attributes,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    try {
      await member.linearize();
      if (!member.isPublishing) return;
      await member.execute({ type: "member-publish", id: member.memberId, name, clientUrls });
    } catch {
      await sleep(clock, RETRY_MS, signal); // no leader, or a slow one
    }
  }
}
