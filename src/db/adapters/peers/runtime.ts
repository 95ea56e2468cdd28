// The clock and random source of the peer transport. A server uses Node's, and a simulation passes seeded ones.
import { randomBytes } from "node:crypto";
import type { Clock } from "../../../base/index.ts";
import { systemClock } from "../system-clock.ts";

export interface Runtime {
  readonly clock: Clock;
  /** The source of nonces, ids and jitter. Outside a simulation it must be cryptographically secure. */
  readonly randomBytes: (length: number) => Buffer;
}

export const NODE_RUNTIME: Runtime = { clock: systemClock, randomBytes };
