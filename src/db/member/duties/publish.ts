// Publishes a member's name and client URLs to the cluster. As in etcd, a member is listed as unstarted until then.
import type { Clock } from "../../../base/index.ts";
import type { ReplicatedMember } from "../replicated-member.ts";
import { sleep } from "../sleep.ts";

const RETRY_MS = 500;

interface Attributes {
  readonly name: string;
  readonly clientUrls: readonly string[];
}

/** Proposes the attributes until they are applied or `signal` aborts. Proposes nothing if they are already current. */
export async function publish(
  member: ReplicatedMember,
  { name, clientUrls }: Attributes,
  { clock, signal }: { readonly clock: Clock; readonly signal: AbortSignal },
): Promise<void> {
  while (!signal.aborted) {
    try {
      await member.linearize();
      const areAttributesCurrent = !member.isPublishing;
      if (areAttributesCurrent) return;
      await member.execute({ type: "member-publish", id: member.memberId, name, clientUrls });
    } catch {
      await sleep(clock, RETRY_MS, signal); // no leader, or a slow one
    }
  }
}
