// Warnings about certificates that expire soon: at startup, every day, and after a reload.
import { DAY_MS } from "../certificates/index.ts";
import type { Logger } from "../log/log.ts";
import type { CertificateExpiry } from "./tls-context.ts";

const WARN_DAYS = 30;

export class ExpiryWarnings {
  readonly #expiries: () => readonly CertificateExpiry[];
  readonly #log: Logger;
  readonly #timer: NodeJS.Timeout;

  constructor(expiries: () => readonly CertificateExpiry[], log: Logger) {
    this.#expiries = expiries;
    this.#log = log;
    this.#timer = setInterval(() => this.check(), DAY_MS).unref();
    this.check();
  }

  check(): void {
    for (const { file, expiresMs } of this.#expiries()) {
      const days = Math.floor((expiresMs - Date.now()) / DAY_MS);
      const fields = { file, expires: new Date(expiresMs).toISOString() };
      if (days < 0)
        this.#log.error(fields, "a certificate has expired: connections that need it fail. Replace the file");
      else if (days < WARN_DAYS) this.#log.warn(fields, `a certificate expires in ${days} days. Replace the file`);
    }
  }

  close(): void {
    clearInterval(this.#timer);
  }
}
