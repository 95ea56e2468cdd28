// Transfers leadership before a leader shuts down, so that the cluster doesn't have to wait for an election timeout.
import { type Clock, messageOf } from "../../../base/index.ts";
import { memberIdOf, successorsOf } from "../../replica/index.ts";
import type { EventLog, LogEvent, PeerLinks } from "../ports.ts";
import { sleep } from "../sleep.ts";

const POLL_MS = 20;

interface HandOverParts {
  readonly replica: { readonly role: string; raftStatus(): Parameters<typeof successorsOf>[0] };
  readonly peers: Pick<PeerLinks, "activeForMs">;
  readonly clock: Clock;
  /** Starts a leadership transfer, and resolves when the member `to` is the leader. */
  readonly moveLeader: (to: bigint) => Promise<void>;
  readonly log: Pick<EventLog, "info" | "warn">;
}

/**
 * Transfers leadership to the connected voter with the most up-to-date log. Resolves when that voter is the leader. A
 * failed transfer is only logged, because the shutdown must continue in any case.
 */
export async function handOver({ replica, peers, clock, moveLeader, log }: HandOverParts): Promise<void> {
  if (replica.role !== "leader") return;
  const isConnected = (node: string): boolean => peers.activeForMs(memberIdOf(node)) !== undefined;
  const to = successorsOf(replica.raftStatus()).find(isConnected);
  if (to === undefined) return;
  const settled = new AbortController();
  // When the whole cluster shuts down, the target may stop too, and would never respond.
  const watchConnection = async (): Promise<void> => {
    while (!settled.signal.aborted) {
      if (!isConnected(to)) throw new Error("the target has closed its connection");
      await sleep(clock, POLL_MS, settled.signal);
    }
  };
  try {
    await Promise.race([moveLeader(memberIdOf(to)), watchConnection()]);
    log.info({ to }, "transferred leadership");
  } catch (error) {
    const event: LogEvent = "transfer-failed";
    log.warn({ event, to, error: messageOf(error) }, "cannot transfer leadership; shutting down without it");
  } finally {
    settled.abort();
  }
}
