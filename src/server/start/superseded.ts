// Keeps a restarting member from reviving a cluster that was given up in a recovery (db/join/split.ts).
import { sleep } from "../../db/member/index.ts";
import type { RecordedMembership } from "../../db/replica/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity } from "../identity/index.ts";
import { findSuccessor, SUCCESSOR_POLL_MS, SUPERSEDED, withRelocatedUrls } from "../peers/index.ts";
import type { Peers } from "../peers/peers.ts";
import type { WaitingHost } from "./start-host.ts";
import { WaitReporter } from "./wait-reporter.ts";

/** Describes the wait for health probes and clients. */
export const SUPERSEDED_STEP = "its cluster has been replaced by a recovery; see the member's log";

interface Restarting {
  readonly identity: MemberIdentity;
  readonly recorded: RecordedMembership;
}

/** Waits, without a timeout, while the member's cluster has a successor. Writes nothing. */
export async function awaitNoSuccessor(
  config: StartConfig,
  { identity, recorded }: Restarting,
  { runtime, access, waits, peers }: WaitingHost & { readonly peers: Peers },
): Promise<void> {
  if (config.startDespiteSuccessor === true) return;
  const { clock } = runtime;
  const reporter = new WaitReporter(waits, { quietMs: 0, clock });
  const self = { ...identity, historyId: recorded.historyId };
  const known = { self, members: withRelocatedUrls(recorded.members, identity), voters: recorded.voters };
  for (let ledAtMs = clock.now(); ; await sleep(clock, SUCCESSOR_POLL_MS)) {
    const successor = await findSuccessor({ ...known, leaderlessMs: clock.now() - ledAtMs }, { ...access, runtime });
    waits.requireUnchanged();
    if (successor === undefined) return;
    peers.waitedForSuccessor();
    if (successor.hasLeader) ledAtMs = clock.now();
    reporter.waits({ step: SUPERSEDED_STEP, peers: successor.url, message: SUPERSEDED });
  }
}
