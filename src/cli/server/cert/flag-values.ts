// Parsers for the flags --host and --serial of `keelson cert`.
import { InvalidArgumentError } from "commander";
import { hostsOf, isHost } from "../../../server/certificates/index.ts";

/** The wildcard addresses, which only a listener can use. */
const WILDCARD_ADDRESSES = ["0.0.0.0", "::"];

/** Collects the values of a flag that may be repeated: host names, IP addresses or URLs, separated by commas. */
export function addHosts(text: string, before: readonly string[]): readonly string[] {
  return [...before, ...text.split(",").map(parseHost)];
}

function parseHost(text: string): string {
  const url = text.includes("://") ? text : `https://${text}`;
  const [host = text] = hostsOf([url]);
  if (WILDCARD_ADDRESSES.includes(host)) {
    throw new InvalidArgumentError(
      `${host} is a wildcard address. Specify the addresses that clients and members use.`,
    );
  }
  if (isHost(host)) return host;
  throw new InvalidArgumentError("Allowed: host names, IP addresses or URLs, separated by commas.");
}

/** Collects the values of the repeatable --serial flag. Accepts hexadecimal serial numbers with or without colons. */
export function addSerials(text: string, before: readonly string[] = []): readonly string[] {
  const numbers = text.split(",").map((number) => number.trim().replaceAll(":", "").toUpperCase());
  if (numbers.every((number) => /^[0-9A-F]{1,40}$/.test(number))) return [...before, ...numbers];
  throw new InvalidArgumentError("Allowed: hexadecimal numbers, separated by commas; `keelson cert show` prints them.");
}
