// The `keelson serve` command for a member that was just added or restored, ready to paste. It is advice, so it goes to
// standard error.
import { printable, shellWords, toListenUrl } from "../../base/index.ts";
import { isLoopback, type ServerConfig, unreachableUrls } from "../../server/index.ts";

/** The words on one line of a command. */
type Line = readonly string[];

const DEFAULT_CLIENT_URL = "http://localhost:2379";
/** Scheme, host and port. `URL` would drop the ports 80 and 443. */
const URL_PARTS = /^(https?):\/\/(.+):(\d+)$/;

export interface AddedMember {
  readonly name: string;
  readonly peerUrls: readonly string[];
  /** The value of --initial-cluster, with this member. */
  readonly initialCluster: string;
}

/** Instructions for starting a member that was added to a running cluster. */
export function joinAdvice({ name, peerUrls, initialCluster }: AddedMember, program = "keelson"): string {
  const hasTls = peerUrls.some((url) => url.startsWith("https:"));
  return formatAdvice(
    `Start the member on its machine. Adjust the data directory, which must be empty, and the client URLs${hasTls ? ", and add the TLS flags" : ""}:`,
    [
      ["--name", name, "--data-dir", `${name}.etcd`, "--initial-cluster-state", "existing"],
      ["--initial-cluster", initialCluster],
      ["--initial-advertise-peer-urls", peerUrls.join(","), ...peerListenFlags(peerUrls)],
      clientFlags(peerUrls),
    ],
    program,
  );
}

/** Instructions for starting a member that was restored with these flags. Empty if the flags suffice. */
export function restoreAdvice(config: ServerConfig, flags: readonly string[], program = "keelson"): string {
  const { initialAdvertisePeerUrls: peerUrls, listenPeerUrls, listenClientUrls, advertiseClientUrls } = config;
  const clientUrls = [...listenClientUrls.map(({ url }) => url), ...advertiseClientUrls];
  if (unreachableUrls(listenPeerUrls, peerUrls).length === 0) return "";
  const lacksClientUrls = clientUrls.every((url) => url === DEFAULT_CLIENT_URL);
  return formatAdvice(
    `To start the member, add the addresses to listen on.${lacksClientUrls ? " Adjust the client URLs:" : ""}`,
    [flags, peerListenFlags(peerUrls), lacksClientUrls ? clientFlags(peerUrls) : []],
    program,
  );
}

function formatAdvice(introduction: string, lines: readonly Line[], program: string): string {
  const flags = lines.filter((words) => words.length > 0).map((words) => printable(shellWords(words)));
  return `\n${introduction}\n\n  ${program} serve ${flags.join(" \\\n    ")}\n`;
}

function peerListenFlags(peerUrls: readonly string[]): Line {
  return ["--listen-peer-urls", [...new Set(peerUrls.map(toListenUrl))].join(",")];
}

/**
 * By convention the client port is the one below the peer port. Commands on the member's machine connect to 127.0.0.1.
 */
function clientFlags([peerUrl = ""]: readonly string[]): Line {
  const [, scheme, host, peerPort] = URL_PARTS.exec(peerUrl) ?? [];
  if (peerPort === undefined) return [];
  const urlAt = (address = ""): string => `${scheme}://${address}:${Number(peerPort) - 1}`;
  const advertised = urlAt(host);
  const listening = toListenUrl(advertised);
  const coversLoopback = listening !== advertised || isLoopback(advertised);
  const urls = coversLoopback ? [listening] : [listening, urlAt("127.0.0.1")];
  return ["--listen-client-urls", urls.join(","), "--advertise-client-urls", advertised];
}
