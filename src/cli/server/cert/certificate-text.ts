// The text that `keelson cert` prints about a certificate.
import { printable } from "../../../base/index.ts";
import { type CertificateInfo, DAY_MS, readCertificateInfo } from "../../../server/certificates/index.ts";

/** Formats the expiry date of the first certificate in a PEM string, as in "valid until 2027-12-23". */
export function describeValidity(cert: string): string {
  const [first] = readCertificateInfo(cert);
  return `valid until ${first === undefined ? "?" : formatDate(first.notAfter)}`;
}

/** The output of `keelson cert show` for a certificate in `file`. */
export function describeCertificate(file: string, facts: CertificateInfo): string {
  const { name, purpose, hosts, issuer, notBefore, notAfter, serialNumber } = facts;
  const rows = [
    ["name", name],
    ["for", purpose],
    ...(hosts.length === 0 ? [] : [["hosts", hosts.join(", ")]]),
    ["issuer", issuer],
    ["valid", `${formatDate(notBefore)} to ${formatDate(notAfter)}, ${formatRemaining(facts)}`],
    ["serial", serialNumber],
  ];
  return `${file}\n${rows.map(([label = "", value = ""]) => `  ${label.padEnd(8)}${printable(value)}\n`).join("")}`;
}

export function isExpired({ notAfter }: CertificateInfo): boolean {
  return notAfter.getTime() <= Date.now();
}

function formatRemaining(facts: CertificateInfo): string {
  if (isExpired(facts)) return "EXPIRED";
  const days = Math.floor((facts.notAfter.getTime() - Date.now()) / DAY_MS);
  return `${days} ${days === 1 ? "day" : "days"} left`;
}

function formatDate(date: Date): string {
  return date.toISOString().slice(0, 10);
}
