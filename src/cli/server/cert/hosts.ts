// The hosts of a member's certificate.
import { InvalidArgumentError } from "commander";
import { hostsOf, isHost } from "../../../server/certificates/index.ts";

/** For commands that run on the member's own machine, whose default endpoint is 127.0.0.1:2379. */
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1"];
/** What a server listens on to be reached at all of its addresses. */
const UNSPECIFIED = ["0.0.0.0", "::"];

/** Collects the values of a flag that may be repeated: host names, IP addresses or URLs, separated by commas. */
export function addHosts(text: string, before: readonly string[]): readonly string[] {
  return [...before, ...text.split(",").map(hostIn)];
}

function hostIn(text: string): string {
  const url = text.includes("://") ? text : `https://${text}`;
  const [host = text] = URL.canParse(url) ? hostsOf([url]) : [];
  if (UNSPECIFIED.includes(host)) {
    throw new InvalidArgumentError(`No one connects to ${host}: name the addresses that clients and members use.`);
  }
  if (isHost(host)) return host;
  throw new InvalidArgumentError("Allowed: host names, IP addresses or URLs, separated by commas.");
}

/** Everything that the certificate of the member `name` holds for. */
export function hostsOfMember(name: string, asked: readonly string[]): readonly string[] {
  return [...new Set([...asked, ...(isHost(name) ? [name] : []), ...LOCAL_HOSTS])];
}
