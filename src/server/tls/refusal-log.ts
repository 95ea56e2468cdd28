// A rate-limited log of refused connections: all are counted, few are logged. A client that can't connect retries
// several times per second.
import { type Clock, RepeatFilter } from "../../base/index.ts";

export class RefusalLog {
  readonly #filter = new RepeatFilter();
  readonly #report: (address: string, reason: string) => void;
  readonly #clock: Pick<Clock, "now">;
  #count = 0;

  /** `report` is called at most once per minute for each reason. */
  constructor(report: (address: string, reason: string) => void, clock: Pick<Clock, "now"> = performance) {
    this.#clock = clock;
    this.#report = report;
  }

  /** All refusals since the start. */
  get count(): number {
    return this.#count;
  }

  /** `reason` is one line, or undefined if the client just disconnected, as port scanners and health checks do. */
  refused(address: string, reason: string | undefined): void {
    this.#count++;
    if (reason !== undefined && this.#filter.admits(reason, this.#clock.now())) this.#report(address, reason);
  }
}
