// The status of a gRPC call, read from its HTTP/2 headers, trailers and the end of its stream.
import { REASON_TRAILER } from "../../protocol/etcd/index.ts";
import type { HeaderField, StreamEnd } from "../../protocol/http2/index.ts";

/** The ways in which a call fails. */
export type CallFailure =
  /**
   * The server returned a status other than OK. `explanation` is the additional detail from Keelson's REASON_TRAILER.
   */
  | { readonly type: "status"; readonly code: number; readonly details: string; readonly explanation?: string }
  /** The server certainly didn't process the request. */
  | { readonly type: "unsent"; readonly reason: string }
  /** The request may have been applied. */
  | { readonly type: "lost"; readonly reason: string };

// gRPC status codes.
const OK = 0;
const UNKNOWN = 2;
const PERMISSION_DENIED = 7;
const UNIMPLEMENTED = 12;
const INTERNAL = 13;
const UNAVAILABLE = 14;
const UNAUTHENTICATED = 16;

/**
 * The gRPC status codes for plain HTTP responses, such as a proxy's error page, as specified in gRPC's "HTTP to gRPC
 * Status Code Mapping".
 */
const CODE_BY_HTTP_STATUS: Readonly<Record<string, number>> = {
  400: INTERNAL,
  401: UNAUTHENTICATED,
  403: PERMISSION_DENIED,
  404: UNIMPLEMENTED,
  429: UNAVAILABLE,
  502: UNAVAILABLE,
  503: UNAVAILABLE,
  504: UNAVAILABLE,
};

/** Reads the status of a call from the headers and trailers of its stream. */
export class StatusReader {
  #httpStatus = "200";
  #code: number | undefined;
  #details = "";
  #explanation: string | undefined;
  #hasOtherContentType = false;

  /** Whether the body holds gRPC's messages, and not, for example, a proxy's error page. */
  get hasMessages(): boolean {
    return !this.#hasOtherContentType && this.#httpStatus === "200";
  }

  read(fields: readonly HeaderField[]): void {
    for (const { name, value } of fields) {
      if (name === "grpc-status") this.#code = /^\d+$/.test(value) ? Number(value) : UNKNOWN;
      else if (name === "grpc-message") this.#details = percentDecoded(value);
      else if (name === REASON_TRAILER) this.#explanation = percentDecoded(value);
      else if (name === ":status") this.#httpStatus = value;
      else if (name === "content-type") this.#hasOtherContentType = !value.startsWith("application/grpc");
    }
  }

  /** Returns why the call failed, given how its stream ended. Returns undefined if the call succeeded. */
  failure(end: StreamEnd): CallFailure | undefined {
    if (this.#code === OK) return undefined;
    if (this.#code !== undefined) {
      const status = { type: "status", code: this.#code, details: this.#details } as const;
      return this.#explanation === undefined ? status : { ...status, explanation: this.#explanation };
    }
    // No gRPC status has arrived, so derive the failure from the end of the stream or from the HTTP status.
    if (end.type === "refused") return { type: "unsent", reason: "the server refused the stream" };
    if (end.type === "reset") return { type: "lost", reason: `the server reset the stream (HTTP/2 error ${end.code})` };
    if (end.type === "lost") return { type: "lost", reason: "the connection was lost" };
    if (this.#httpStatus === "200") return { type: "lost", reason: "the response ended without a status" };
    const details = `the response is not from a gRPC server: HTTP status ${this.#httpStatus}`;
    return { type: "status", code: CODE_BY_HTTP_STATUS[this.#httpStatus] ?? UNKNOWN, details };
  }
}

function percentDecoded(text: string): string {
  if (!text.includes("%")) return text;
  try {
    return decodeURIComponent(text);
  } catch {
    return text; // malformed: the raw text is better than none
  }
}
