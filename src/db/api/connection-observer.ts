// What the metrics and the log learn about connections.
import type { FailureReport } from "./client-socket.ts";
import type { BoundMethod } from "./service.ts";

/** Events of a connection. */
export interface ConnectionObserver {
  readonly started?: (method: BoundMethod) => void;
  /** A call has ended. */
  readonly handled?: (method: BoundMethod, status: number, ms: number) => void;
  readonly sentBytes?: (bytes: number) => void;
  readonly receivedBytes?: (bytes: number) => void;
  /** An internal error has closed a connection. */
  readonly failed?: FailureReport;
}
