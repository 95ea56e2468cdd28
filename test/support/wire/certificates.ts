// The client certificates that tests present to each TLS server.

export interface CallerCertificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const byOrigin = new Map<string, CallerCertificates>();

/** From now on, calls to an address such as "https://127.0.0.1:2379" present these certificates. */
export function callWith(url: string, certificates: CallerCertificates): void {
  byOrigin.set(new URL(url).origin, certificates);
}

/** Returns the certificates to present to `url`, or an empty object if it does not use TLS. */
export function certificatesFor(url: string): Partial<CallerCertificates> {
  return byOrigin.get(new URL(url).origin) ?? {};
}
