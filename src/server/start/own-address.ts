// Checks that no other process runs under the id of a restarting member, as it does if the volume is a copy.
//
// If a volume is copied together with its settings, the copy advertises the original's peer URL, so no change of
// address gives it away. It can only be detected while the original responds at that URL. A member with
// --initial-cluster-state=auto then marks its directory as a copy, and waits, even across restarts, until the URL leads
// to its own process.
//
// A copy with another peer URL looks like a member that has moved. With `auto`, db/join/move.ts keeps it apart. Without
// `auto`, it would connect to the original's peers, so it first looks for the original at its old URLs.

import type { Runtime } from "../../db/adapters/peers/index.ts";
import { peerClusterId, sharesUrl } from "../../db/join/index.ts";
import { idText, sleep } from "../../db/member/index.ts";
import { areOtherHistories, type RecordedMembership } from "../../db/replica/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity, MemberRecord } from "../identity/index.ts";
import { createPeerQuery, type PeerAccess, queryProcesses } from "../peers/index.ts";
import { recordedUrls } from "./moved.ts";
import { type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** The timeout is short, because every restart can take this much longer if the member can't reach its own URL. */
const TIMEOUT_MS = 1000;
const POLL_MS = 1000;

interface OwnAddressPorts {
  readonly access: PeerAccess & { readonly runtime: Runtime };
  readonly processId: bigint;
}

/** Resolves once there is no reason to believe that the data directory is a copy. The peer port must be open. */
export async function awaitOwnAddress(
  config: StartConfig,
  record: MemberRecord,
  ports: OwnAddressPorts & WaitOptions,
): Promise<void> {
  const { clock } = ports.access.runtime;
  const urls = config.initialAdvertisePeerUrls;
  const reporter = new WaitReporter(ports, { quietMs: 0, clock });
  for (;;) {
    const { hasDuplicate, reachesSelf } = await callOwnUrls(urls, record.identity, ports);
    // Silence doesn't clear an earlier mark, because the original may only be restarting.
    const staysMarkedAsCopy = record.identity.isCopy && !reachesSelf;
    const isCopy = hasDuplicate || staysMarkedAsCopy;
    if (!isCopy) {
      record.foundOriginal();
      return;
    }
    record.foundCopy();
    reporter.waits({
      step: "its data directory is a copy of another member's",
      peers: urls.join(),
      message:
        "another process has responded with this member's ID at its peer URL, " +
        "so the data directory is a copy of another member's. " +
        "Startup is paused until the advertised peer URL points to this process. " +
        "For a separate cluster, give each copy its own " +
        "--initial-advertise-peer-urls and --initial-cluster. If the original is permanently gone, " +
        "start once with --initial-cluster-state=existing",
    });
    await sleep(clock, POLL_MS);
  }
}

/**
 * Throws ServerConfigError if the member has left peer URLs at which another process runs under its id. The recorded
 * URLs are queried at every start until `member update` changes them, because the original may be down at first.
 */
export async function requireNoOriginal(
  { dataDir, initialAdvertisePeerUrls: advertised }: StartConfig,
  { identity, recorded }: { readonly identity: MemberIdentity; readonly recorded: RecordedMembership },
  ports: OwnAddressPorts,
): Promise<void> {
  // A sole member that was restored, but has never run, begins a history of its own.
  const isAlone = recorded.members.length === 1 && recorded.members[0]?.id === identity.memberId;
  if (recorded.awaitsHistory && isAlone) return;
  const known = [recordedUrls(identity, recorded), identity.peerUrls ?? []];
  const left = [...new Set(known.filter((peerUrls) => !sharesUrl({ peerUrls }, { peerUrls: advertised })).flat())];
  const { hasDuplicate } = await callOwnUrls(left, { ...identity, historyId: recorded.historyId }, ports);
  if (!hasDuplicate) return;
  throw new ServerConfigError(
    `--data-dir ${dataDir} is a copy: member ${idText(identity.memberId)} is already running at ${left.join()}, and this process would write into that member's cluster. If the member has moved, stop the old process first. For a separate cluster, restore a backup with keelson snapshot restore`,
  );
}

/**
 * Queries the member's own peer URLs. `hasDuplicate` means that another process responds under this member's id, and
 * `reachesSelf` that this process responds at every URL.
 */
async function callOwnUrls(
  urls: readonly string[],
  self: MemberIdentity & { readonly historyId?: bigint | undefined },
  { access: { sockets, secret, runtime }, processId }: OwnAddressPorts,
): Promise<{ readonly hasDuplicate: boolean; readonly reachesSelf: boolean }> {
  // Leave out the logging callback of `access`: failing to reach one's own URL isn't worth a warning.
  const quiet = { sockets, secret, runtime, timeoutMs: TIMEOUT_MS };
  const deadlineMs = runtime.clock.now() + TIMEOUT_MS;
  const answers = await queryProcesses(urls, quiet);
  const others = answers.filter((answer) => answer.processId !== processId);
  // queryProcesses requests /process, which release 0.8.0 doesn't serve without `auto`. So fall back to /members
  // (createPeerQuery). This process doesn't serve that yet, so any response comes from another one.
  const needsFallback = answers.length < urls.length && runtime.clock.now() < deadlineMs;
  const members = needsFallback ? await createPeerQuery(quiet)(urls) : [];
  const processes = [...others, ...members.map((member) => ({ ...member, peerClusterId: peerClusterId(member) }))];
  // An empty directory with the same flags yields the same IDs, but it is blank, or has begun another history.
  const hasDuplicate = processes
    .filter((other) => other.memberId === self.memberId && other.peerClusterId === peerClusterId(self))
    .some((other) => other.isBlank !== true && !areOtherHistories(other.historyId, self.historyId));
  return { hasDuplicate, reachesSelf: answers.length === urls.length && others.length === 0 };
}
