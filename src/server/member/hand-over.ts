// A leader that shuts down transfers leadership first: the cluster then does not have to wait for an election timeout.
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../base/index.ts";
import { memberIdOf } from "../../db/replica/index.ts";
import type { Connections } from "./cluster-requests.ts";

const POLL_MS = 20;

/** What a transfer needs to know of the Raft node. */
interface RaftView {
  readonly progress: ReadonlyMap<string, { readonly matchIndex: number; readonly misses: number }>;
  readonly membership: { readonly voters: readonly string[] };
}

export interface HandOverParts {
  readonly replica: { readonly role: string; raftStatus(): RaftView };
  readonly connections: Pick<Connections, "activeSince">;
  /** Resolves when the member leads. */
  readonly moveLeader: (to: bigint) => Promise<void>;
  readonly log: Readonly<Record<"info" | "warn", (fields: object, message: string) => void>>;
}

/**
 * Transfers leadership to the connected voter that has most of the log. Resolves when that voter leads, or when the transfer has failed: the
 * shutdown continues in any case.
 */
export async function handOver({ replica, connections, moveLeader, log }: HandOverParts): Promise<void> {
  if (replica.role !== "leader") return;
  const isConnected = (node: string): boolean => connections.activeSince(memberIdOf(node)) !== undefined;
  const { progress, membership } = replica.raftStatus();
  const [best] = [...progress]
    .filter(([node, { misses }]) => membership.voters.includes(node) && misses === 0 && isConnected(node))
    .sort(([, a], [, b]) => b.matchIndex - a.matchIndex);
  if (best === undefined) return;
  const [to] = best;
  const over = new AbortController();
  // When a whole cluster shuts down, the other member may stop, too, and would never respond.
  const disconnected = async (): Promise<never> => {
    while (isConnected(to)) await delay(POLL_MS, undefined, over);
    throw new Error("it has closed its connection");
  };
  try {
    await Promise.race([moveLeader(memberIdOf(to)), disconnected()]);
    log.info({ to }, "transferred leadership");
  } catch (error) {
    const why = messageOf(error);
    log.warn({ to, error: why }, "cannot transfer leadership; shutting down without it");
  } finally {
    over.abort();
  }
}
