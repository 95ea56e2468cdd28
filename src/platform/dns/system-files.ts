// The files that configure name resolution on Linux: hosts(5), resolv.conf(5) and nsswitch.conf(5).
import { readFileSync, statSync } from "node:fs";
import { isIP, SocketAddress } from "node:net";

/** A parsed file that is read again when it has changed. A missing or unreadable file counts as empty. */
export class SystemFile<Content> {
  readonly #path: string;
  readonly #parse: (text: string) => Content;
  #cached: { readonly version: string; readonly content: Content } | undefined;

  constructor(path: string, parse: (text: string) => Content) {
    this.#path = path;
    this.#parse = parse;
  }

  read(): Content {
    try {
      const { ino, size, ctimeMs } = statSync(this.#path);
      const version = `${ino} ${size} ${ctimeMs}`;
      if (this.#cached?.version !== version)
        this.#cached = { version, content: this.#parse(readFileSync(this.#path, "utf8")) };
      return this.#cached.content;
    } catch {
      return this.#parse("");
    }
  }
}

/** A line of the hosts file. The names are in lower case, without a final dot. */
export interface HostsEntry {
  readonly address: string;
  readonly names: readonly string[];
}

export function parseHosts(text: string): readonly HostsEntry[] {
  return wordsByLine(text.toLowerCase())
    .filter(([address = ""]) => isIP(address) !== 0)
    .map(([address = "", ...names]) => ({ address, names: names.map(withoutFinalDot) }));
}

/** Whether two texts are the same IP address: IPv6 has many spellings. */
export function isSameIp(one: string, other: string): boolean {
  if (!(one.includes(":") && other.includes(":"))) return one === other;
  const [left, right] = [one, other].map((address) => new SocketAddress({ address, family: "ipv6" }).address);
  return left === right;
}

/** The rules that complete a short name. */
export interface SearchRules {
  readonly domains: readonly string[];
  /** A name with fewer dots is tried in the domains first. */
  readonly ndots: number;
}

interface Machine {
  readonly hostname: string;
  readonly environment: Readonly<Record<string, string | undefined>>;
}

/**
 * Parses resolv.conf. LOCALDOMAIN and RES_OPTIONS override the file. If no search domain is configured, the domain of
 * the host name is used.
 */
export function parseSearchRules(text: string, { hostname, environment }: Machine): SearchRules {
  const { LOCALDOMAIN: envDomains, RES_OPTIONS: envOptions = "" } = environment;
  const overrides = [envDomains === undefined ? "" : `search ${envDomains}`, `options ${envOptions}`];
  const lines = wordsByLine([text.replaceAll(";", "#"), ...overrides].join("\n"));
  const listed = lines.findLast(([keyword]) => keyword === "search" || keyword === "domain")?.slice(1);
  const domains = listed ?? [hostname.split(".").slice(1).join(".")];
  const options = lines.filter(([keyword]) => keyword === "options").flat();
  const ndots = options.findLast((option) => /^ndots:\d+$/.test(option))?.slice("ndots:".length);
  return { domains: domains.map(withoutFinalDot).filter((domain) => domain !== ""), ndots: Number(ndots ?? 1) };
}

/** Returns the fully qualified names to query, in order. A name with a trailing dot is already fully qualified. */
export function searchNames(name: string, { domains, ndots }: SearchRules): readonly string[] {
  if (name.endsWith(".")) return [withoutFinalDot(name)];
  const completed = domains.map((domain) => `${name}.${domain}`);
  return name.split(".").length > ndots ? [name, ...completed] : [...completed, name];
}

/** "libc" stands for all sources that only the C library can use, such as mDNS or LDAP. */
export type Source = "files" | "dns" | "libc";

/** The sources of host names, in order. "libc" comes last, because its lookups can't be cancelled. */
export function parseSources(text: string): readonly Source[] {
  const line = wordsByLine(text.replaceAll(/\[.*?\]|:/g, " ")).find(([database]) => database === "hosts");
  const names = line?.slice(1) ?? ["files", "dns"];
  const supported = names.filter((name) => name === "files" || name === "dns");
  return supported.length === names.length ? supported : [...supported, "libc"];
}

export function withoutFinalDot(name: string): string {
  return name.replace(/\.$/, "");
}

/** The words of each line, without comments. */
function wordsByLine(text: string): readonly (readonly string[])[] {
  return text.split("\n").map((line) => line.replace(/#.*/, "").match(/\S+/g) ?? []);
}
