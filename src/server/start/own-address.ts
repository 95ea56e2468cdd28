// The check of a restarting member with --initial-cluster-state=auto for a second process under its id.
//
// A volume that is copied together with its settings hasn't moved: its flags name the original's URL. It shows as a copy
// only while the original answers there. The directory remembers that, and waits until the URL leads to itself.

import type { Runtime } from "../../db/adapters/peers/index.ts";
import { isSameEpoch, peerClusterId } from "../../db/join/index.ts";
import { sleep } from "../../db/member/index.ts";
import type { StartConfig } from "../config/start-config.ts";
import type { MemberIdentity, MemberRecord } from "../identity/index.ts";
import { askBy, askProcesses, type PeerAccess } from "../peers/index.ts";
import { type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** Short, because every restart waits this long if the member can't call itself. */
const TIMEOUT_MS = 1000;
const POLL_MS = 1000;

interface OwnAddressPorts extends WaitOptions {
  readonly access: PeerAccess & { readonly runtime: Runtime };
  readonly processId: bigint;
}

/** Resolves when the member may start. The peer port must be open. */
export async function awaitOwnAddress(
  config: StartConfig,
  record: MemberRecord,
  ports: OwnAddressPorts,
): Promise<void> {
  const { clock } = ports.access.runtime;
  const urls = config.initialAdvertisePeerUrls;
  const reporter = new WaitReporter(ports, { quietMs: 0, clock });
  for (; ; await sleep(clock, POLL_MS)) {
    const { hasTwin, leadHere } = await callOwnUrls(urls, record.identity, ports);
    if (!hasTwin && (leadHere || !record.identity.isCopy)) return record.foundOriginal();
    record.foundCopy();
    reporter.waits({
      step: "its data directory is a copy of another member's",
      peers: urls.join(),
      message:
        "another process has answered under this member's id at its peer URL, so the data directory is a copy. Waiting until the URL leads here. For a separate cluster, give each copy its own --initial-advertise-peer-urls and --initial-cluster. If the original is gone for good, start once with --initial-cluster-state=existing",
    });
  }
}

/** `hasTwin`: another process answers under this member's id. `leadHere`: this process answers at every URL. */
async function callOwnUrls(
  urls: readonly string[],
  identity: MemberIdentity,
  { access: { sockets, secret, runtime }, processId }: OwnAddressPorts,
): Promise<{ readonly hasTwin: boolean; readonly leadHere: boolean }> {
  // A member that can't call itself isn't worth a warning.
  const quiet = { sockets, secret, runtime, timeoutMs: TIMEOUT_MS };
  const deadlineMs = runtime.clock.now() + TIMEOUT_MS;
  const answers = await askProcesses(urls, quiet);
  const others = answers.filter((answer) => answer.processId !== processId);
  // An original of an earlier release, or without `auto`, has no /process. This process has no /members yet.
  const members = answers.length < urls.length && runtime.clock.now() < deadlineMs ? await askBy(quiet)(urls) : [];
  const hasTwin =
    others.some((other) => other.memberId === identity.memberId && other.peerClusterId === peerClusterId(identity)) ||
    members.some((other) => other.memberId === identity.memberId && isSameEpoch(other, identity));
  return { hasTwin, leadHere: answers.length === urls.length && others.length === 0 };
}
