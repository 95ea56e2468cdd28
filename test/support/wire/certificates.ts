// The certificates with which tests call servers that speak TLS.

export interface CallerCertificates {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

const byOrigin = new Map<string, CallerCertificates>();

/** From now on, calls to an address such as "https://127.0.0.1:2379" show these. */
export function callWith(url: string, certificates: CallerCertificates): void {
  byOrigin.set(new URL(url).origin, certificates);
}

/** For an address without TLS: nothing. */
export function certificatesFor(url: string): Partial<CallerCertificates> {
  return byOrigin.get(new URL(url).origin) ?? {};
}
