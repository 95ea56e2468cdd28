// The host names and addresses for which a certificate is valid.
import { isIP } from "node:net";
import { domainToASCII } from "node:url";
import { CertificateError } from "../../platform/pki/index.ts";

/** Returns the unique host names and IP addresses of the valid URLs. */
export function hostsOf(urls: readonly string[]): readonly string[] {
  return [...new Set(urls.flatMap((url) => URL.parse(url)?.hostname.replace(/^\[(.*)\]$/, "$1") ?? []))];
}

/** Whether a certificate can name `text`: a host name, also with a wildcard, or an IP address. */
export function isHost(text: string): boolean {
  return isIP(text) !== 0 || asciiName(text) !== undefined;
}

/** Converts `host` to a subjectAltName entry. Throws CertificateError if it is not a host name or IP address. */
export function alternativeName(host: string): { readonly type: "dns" | "ip"; readonly value: string } {
  if (isIP(host) !== 0) return { type: "ip", value: host };
  const value = asciiName(host);
  if (value === undefined) throw new CertificateError(`"${host}" is not a host name or IP address`);
  return { type: "dns", value };
}

/** Certificates hold names in ASCII only. A wildcard stands for the first label. */
function asciiName(text: string): string | undefined {
  const [, wildcard = "", name = ""] = /^(\*\.)?(.*)$/s.exec(text) ?? [];
  const ascii = domainToASCII(name);
  return /^[\w-]+(\.[\w-]+)*$/.test(ascii) ? wildcard + ascii : undefined;
}

/** For commands that run on the member's own machine, whose default endpoint is 127.0.0.1:2379. */
const LOCAL_HOSTS = ["localhost", "127.0.0.1", "::1"];

/** All hosts for the certificate of the member `name`. */
export function hostsOfMember(name: string, requested: readonly string[]): readonly string[] {
  return [...new Set([...requested, ...(isHost(name) ? [name] : []), ...LOCAL_HOSTS])];
}
