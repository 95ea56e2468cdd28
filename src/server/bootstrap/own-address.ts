// The check of a restarting member with --initial-cluster-state=auto for a second process under its id.
//
// A volume that is copied together with its settings hasn't moved: its flags name the original's URL. It shows as a copy
// only while the original answers there. The directory remembers that, and waits until the URL leads to itself.
import type { FileSystem } from "../../db/adapters/files/index.ts";
import type { Runtime } from "../../db/adapters/peers/index.ts";
import { peerClusterId } from "../../db/join/index.ts";
import { sleep } from "../../db/member/index.ts";
import { dataLayout } from "./bootstrap.ts";
import { type MemberIdentity, writeIdentity } from "./identity-file.ts";
import type { PeerAccess } from "./peer-request.ts";
import { processesAt } from "./process-request.ts";
import type { StartConfig } from "./start-config.ts";
import { type WaitOptions, WaitReporter } from "./wait-reporter.ts";

/** Short, because every restart waits this long if the member can't call itself. */
const TIMEOUT_MS = 1000;
const POLL_MS = 1000;

interface OwnAddressPorts extends WaitOptions {
  readonly access: PeerAccess & { readonly runtime: Runtime };
  readonly files: FileSystem;
  readonly processId: bigint;
}

/** Resolves with the identity when the member may start. The peer port must be open. */
export async function awaitOwnAddress(
  config: StartConfig,
  identity: MemberIdentity,
  ports: OwnAddressPorts,
): Promise<MemberIdentity> {
  const { access, files, processId } = ports;
  const { clock } = access.runtime;
  const urls = config.initialAdvertisePeerUrls;
  const reporter = new WaitReporter(ports, { quietMs: 0, clock });
  const { isCopy: wasCopy = false, ...original } = identity;
  for (let isCopy = wasCopy; ; await sleep(clock, POLL_MS)) {
    const { sockets, secret, runtime } = access; // a member that can't call itself isn't worth a warning
    const answers = await processesAt(urls, { sockets, secret, runtime, timeoutMs: TIMEOUT_MS });
    const same = answers.filter(
      (answer) => answer.memberId === identity.memberId && answer.peerClusterId === peerClusterId(identity),
    );
    const hasTwin = same.some((answer) => answer.processId !== processId);
    if (!hasTwin && (!isCopy || same.length > 0)) {
      if (isCopy) writeIdentity(dataLayout(config).identity, original, files);
      return original;
    }
    if (!isCopy) writeIdentity(dataLayout(config).identity, { ...original, isCopy: true }, files);
    isCopy = true;
    reporter.waits({
      step: "its data directory is a copy of another member's",
      peers: urls.join(),
      message:
        "another process has answered under this member's id at its peer URL, so the data directory is a copy. Waiting until the URL leads here. For a separate cluster, give each copy its own --initial-advertise-peer-urls and --initial-cluster. If the original is gone for good, start once with --initial-cluster-state=existing",
    });
  }
}
