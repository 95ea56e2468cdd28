// The HTTP statuses for gRPC's.

import { messageOf } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";

const HTTP_STATUSES: Readonly<Record<RpcCode, readonly [status: number, text: string]>> = {
  cancelled: [408, "Request Timeout"],
  unknown: [500, "Internal Server Error"],
  "invalid-argument": [400, "Bad Request"],
  "deadline-exceeded": [504, "Gateway Timeout"],
  "not-found": [404, "Not Found"],
  "permission-denied": [403, "Forbidden"],
  "resource-exhausted": [429, "Too Many Requests"],
  "failed-precondition": [400, "Bad Request"],
  "out-of-range": [400, "Bad Request"],
  unimplemented: [501, "Not Implemented"],
  internal: [500, "Internal Server Error"],
  unavailable: [503, "Service Unavailable"],
  "data-loss": [500, "Internal Server Error"],
  unauthenticated: [401, "Unauthorized"],
};

export interface HttpError {
  readonly error: RpcError;
  readonly httpStatus: number;
  /** The reason phrase of the status. */
  readonly httpText: string;
}

/** The error that a client receives for whatever a handler has thrown. */
export function httpErrorOf(thrown: unknown): HttpError {
  const error = thrown instanceof RpcError ? thrown : new RpcError("unknown", messageOf(thrown));
  const [httpStatus, httpText] = HTTP_STATUSES[error.code];
  return { error, httpStatus, httpText };
}
