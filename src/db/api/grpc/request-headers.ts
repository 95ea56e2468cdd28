// The headers of a gRPC request.
import type { HeaderField } from "../../../protocol/http2/index.ts";

export interface RequestHeaders {
  /** "/package.Service/Method". */
  readonly path: string;
  /** The client's timeout, if it has one. See `readTimeout`. */
  readonly timeout: string | undefined;
  /** The compression algorithm of the request's messages. */
  readonly encoding: string;
}

const UNIT_MS: Readonly<Record<string, number>> = { H: 3_600_000, M: 60_000, S: 1000, m: 1, u: 0.001, n: 0.000_001 };

/** Parses the request headers. Returns undefined if this is not a gRPC request. */
export function readRequestHeaders(fields: readonly HeaderField[]): RequestHeaders | undefined {
  let path: string | undefined;
  let timeout: string | undefined;
  let encoding = "identity";
  let isGrpc = false;
  for (const { name, value } of fields) {
    if (name === ":path") path = value;
    else if (name === "content-type") isGrpc = value === "application/grpc" || /^application\/grpc[+;]/.test(value);
    else if (name === "grpc-timeout") timeout = value;
    else if (name === "grpc-encoding") encoding = value;
    else if (name === ":method" && value !== "POST") return undefined;
  }
  return path !== undefined && isGrpc ? { path, timeout, encoding } : undefined;
}

/** Parses a grpc-timeout value, such as "100m", into milliseconds. Returns undefined if it is malformed. */
export function readTimeout(text: string): number | undefined {
  const unit = UNIT_MS[text.slice(-1)];
  const digits = text.slice(0, -1);
  return unit !== undefined && /^\d{1,8}$/.test(digits) ? Number(digits) * unit : undefined;
}

/** Whether a call arrives with at most a microsecond left. A timer would not fire until after the call had run. */
export function isExpired(timeoutMs: number | undefined): boolean {
  return timeoutMs !== undefined && timeoutMs <= 0.001;
}
