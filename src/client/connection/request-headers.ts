// The HTTP/2 header blocks of calls, cached per endpoint and method.
import { encodeHeaders } from "../../protocol/http2/index.ts";
import type { Endpoint } from "../endpoint.ts";

export interface CallHeaders {
  /** Supplies `:authority`, by which proxies route. */
  readonly endpoint: Endpoint;
  /** The gRPC method path: "/package.Service/Method". */
  readonly path: string;
  /** If true, a member that has no leader rejects the call. */
  readonly requireLeader: boolean;
  /** Additional headers, with names in lower case. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/** The cache. Each client has its own Endpoint objects, so its entries are garbage-collected with the client. */
const blocksByEndpoint = new WeakMap<Endpoint, Map<string, Uint8Array>>();

/** Returns the encoded header block for a call. Blocks with metadata are not cached. */
export function headersOf(call: CallHeaders): Uint8Array {
  if (call.metadata !== undefined) return encoded(call);
  const blocks = blocksByEndpoint.get(call.endpoint) ?? new Map<string, Uint8Array>();
  // Each method has two variants, with and without "hasleader". The "?" only distinguishes their cache keys.
  const key = call.requireLeader ? call.path : `${call.path}?`;
  const known = blocks.get(key);
  if (known !== undefined) return known;
  const block = encoded(call);
  blocksByEndpoint.set(call.endpoint, blocks.set(key, block));
  return block;
}

function encoded({ endpoint, path, requireLeader, metadata = {} }: CallHeaders): Uint8Array {
  return encodeHeaders([
    { name: ":method", value: "POST" },
    { name: ":scheme", value: endpoint.isSecure ? "https" : "http" },
    { name: ":path", value: path },
    { name: ":authority", value: endpoint.authority },
    { name: "content-type", value: "application/grpc" },
    { name: "te", value: "trailers" },
    { name: "user-agent", value: "keelson" },
    ...(requireLeader ? [{ name: "hasleader", value: "true" }] : []),
    ...Object.entries(metadata).map(([name, value]) => ({ name, value })),
  ]);
}
