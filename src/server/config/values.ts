// The parsers of flag values, as zod types. The message of an issue says what is allowed.
import { isIP } from "node:net";
import * as z from "zod";
import { parseDurationMs } from "../../base/index.ts";

/** Creates a zod type from a parser. If `parse` returns undefined, validation fails with `allowed` as the message. */
export function valueParser<T>(allowed: string, parse: (text: string) => T | undefined): z.ZodType<T, string> {
  return z.string().transform((text, context) => {
    const value = parse(text);
    if (value !== undefined) return value;
    context.issues.push({ code: "custom", message: allowed, input: text });
    return z.NEVER;
  });
}

export const textValue = (): z.ZodType<string, string> => z.string();

/** A non-empty string. */
export const wordValue = (): z.ZodType<string, string> =>
  valueParser("a non-empty string", (text) => text || undefined);

export function choiceValue<const Choices extends readonly string[]>(
  choices: Choices,
  { ignoreCase = false } = {},
): z.ZodType<Choices[number], string> {
  return valueParser(choices.join(", "), (text) => {
    const chosen = ignoreCase ? text.toLowerCase() : text;
    return choices.find((choice) => choice === chosen);
  });
}

/** An integer; `unit` is only for the message. */
export function integerValue({
  from,
  to,
  unit,
}: {
  readonly from: number;
  readonly to: number;
  readonly unit?: string;
}) {
  return valueParser(`an integer from ${from} to ${to}${unit === undefined ? "" : ` (${unit})`}`, (text) => {
    const value = parseInteger(text);
    return value !== undefined && value >= from && value <= to ? value : undefined;
  });
}

/** Go's spellings: 1000, +1000, 1_000, 0x3e8. A leading zero does not mean octal. */
function parseInteger(text: string): number | undefined {
  return /^([+-]?\d+(_\d+)*|0x[\da-f]+)$/i.test(text) ? Number(text.replaceAll("_", "")) : undefined;
}

/** Bytes; any negative number means no quota, as in etcd. */
export const quotaValue = (): z.ZodType<number, string> =>
  valueParser(
    "a number of bytes without a unit, such as 8589934592 for 8 GiB; 0 for 2 GiB, or -1 for no quota",
    (text) => {
      const bytes = parseInteger(text);
      return bytes === undefined ? undefined : Math.min(bytes, Number.MAX_SAFE_INTEGER);
    },
  );

export const booleanValue = (): z.ZodType<boolean, string> => valueParser("true or false", parseBool);

/** A boolean, or "if-new" to enable the feature only in clusters that were bootstrapped with it. */
export const onOffOrIfNew = (): z.ZodType<"on" | "off" | "if-new", string> =>
  valueParser("true, false or if-new", (text) => {
    const isOn = parseBool(text);
    if (isOn !== undefined) return isOn ? "on" : "off";
    return text === "if-new" ? text : undefined;
  });

/** The spellings of Go's strconv.ParseBool. */
export function parseBool(text: string): boolean | undefined {
  if (["1", "t", "T", "true", "TRUE", "True"].includes(text)) return true;
  return ["0", "f", "F", "false", "FALSE", "False"].includes(text) ? false : undefined;
}

/** Parses a duration of at least `from` into milliseconds. */
export function durationValue({ from = 0 }: { readonly from?: number } = {}): z.ZodType<number, string> {
  const minimumText = from > 0 ? `, at least ${from}ms` : "";
  return valueParser(`a duration such as 100ms, 30s, 5m or 1h30m${minimumText}`, (text) => {
    const ms = parseDurationMs(text);
    return ms !== undefined && ms >= from ? ms : undefined;
  });
}

/** A URL and its address; `host` has no brackets. */
export interface ParsedUrl {
  /** As given, without a slash at the end: ids are computed from it, and clients receive it. */
  readonly url: string;
  readonly host: string;
  readonly port: number;
  /** The file of a Unix socket; host and port are then empty and 0. */
  readonly socketFile?: string;
}

/** Whether connections to this URL begin with a TLS handshake. */
export function isSecure({ url }: Pick<ParsedUrl, "url">): boolean {
  return /^(https|unixs):/.test(url);
}

const URL_FORM = /^https?:\/\/(\[[0-9a-fA-F:.]+\]|[^:/?#@\s[\]]+):(\d{1,5})\/?$/;

/**
 * unix:///run/keelson.sock, or unix://keelson.sock in the current directory, as in etcd. unixs:// is a socket with TLS.
 */
const SOCKET_FORM = /^unixs?:\/\/([^?#\s]*[^?#\s/])$/;

/** Peers use no TLS on Unix sockets. */
type UrlAudience = "peers" | "clients";

const FORMS = "of the form http://host:port, https://host:port or unix:///path, separated by commas";

function parseUrl(given: string, audience: UrlAudience): ParsedUrl | undefined {
  const url = given.replace(/^\w+:/, (scheme) => scheme.toLowerCase());
  const [, socketFile] = SOCKET_FORM.exec(url) ?? [];
  if (socketFile !== undefined)
    return audience === "peers" && isSecure({ url }) ? undefined : { url, host: "", port: 0, socketFile };
  const [, host, port] = URL_FORM.exec(url) ?? [];
  if (host === undefined || Number(port) > 65_535) return undefined;
  return { url: url.replace(/\/$/, ""), host: host.replaceAll(/[[\]]/g, ""), port: Number(port) };
}

/**
 * Returns the host of a URL from the flags, as a client would send it. The `URL` class is not sufficient, because it
 * rejects URLs such as unix://name:2100300003 and http://etcd.1:2379.
 */
export function hostOfUrl(url: string): string {
  return URL.parse(url)?.hostname.replaceAll(/[[\]]/g, "") ?? parseUrl(url, "clients")?.host ?? "";
}

/** The parts of a comma-separated list. Empty ones are dropped: a loop in a template leaves a comma at the end. */
function splitList(text: string): readonly string[] {
  return text
    .split(",")
    .map((part) => part.trim())
    .filter((part) => part !== "");
}

/** Undefined if an element is invalid, or if there is none. */
function parseList<T>(text: string, element: (text: string) => T | undefined): readonly T[] | undefined {
  const elements = splitList(text).map(element);
  return elements.length > 0 && elements.every((one) => one !== undefined) ? elements : undefined;
}

/** Advertised URLs; sorted, as in etcd. */
export const advertisedUrls = (audience: UrlAudience): z.ZodType<readonly ParsedUrl[], string> =>
  valueParser(`URLs ${FORMS}`, (text) => parseList(text, (url) => parseUrl(url, audience))?.toSorted(byUrl));

/** URLs to listen on. The host is an IP address or localhost: a name might resolve to an unexpected address. */
export const listenUrls = (audience: UrlAudience, { optional = false } = {}): z.ZodType<readonly ParsedUrl[], string> =>
  valueParser(`URLs ${FORMS}; the host must be an IP address or localhost`, (text) => {
    if (optional && text === "") return [];
    const endpoints = parseList(text, (url) => parseUrl(url, audience));
    if (endpoints?.every(isLocal) !== true) return undefined;
    // A template may name one address twice, and a port can be opened only once.
    return [...new Map(endpoints.map((endpoint) => [endpoint.url, endpoint])).values()];
  });

function isLocal({ host, socketFile }: ParsedUrl): boolean {
  return socketFile !== undefined || isIP(host) !== 0 || host === "localhost";
}

const byUrl = (a: ParsedUrl, b: ParsedUrl): number => (a.url < b.url ? -1 : 1);

/** The elements of a comma-separated list; none for an empty text. */
export const listValue = (): z.ZodType<readonly string[], string> => z.string().transform(splitList);

/** A member of --initial-cluster. */
export interface InitialMember {
  readonly name: string;
  /** Sorted. */
  readonly peerUrls: readonly string[];
}

/** "a=http://h:1,b=http://h:2,a=http://h:3": a repeated name adds a URL. An empty text gives an empty list.
 * A member that was added but has not started has no name yet: `member add` prints it as "=http://h:4". */
export const initialCluster = (): z.ZodType<readonly InitialMember[], string> =>
  valueParser(`name=URL pairs separated by commas, URLs ${FORMS}, without duplicates`, (text) => {
    if (text === "") return [];
    const urlsByName = new Map<string, string[]>();
    const seen = new Set<string>();
    for (const pair of splitList(text)) {
      const [, name, url] = /^([^=]*)=\s*(.+)$/.exec(pair) ?? [];
      const endpoint = parseUrl(url ?? "", "peers");
      if (name === undefined || endpoint === undefined || seen.has(endpoint.url)) return undefined;
      seen.add(endpoint.url);
      urlsByName.set(name, [...(urlsByName.get(name) ?? []), endpoint.url]);
    }
    if (urlsByName.size === 0) return undefined;
    return [...urlsByName].map(([name, peerUrls]) => ({ name, peerUrls: peerUrls.sort() }));
  });
