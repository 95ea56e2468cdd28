// Routes a gRPC request to its method.

import { RpcError } from "../../../protocol/etcd/index.ts";
import { ERROR, type HeaderField, type ServerStream, type StreamListener } from "../../../protocol/http2/index.ts";
import type { ConnectionObserver } from "../client-socket.ts";
import type { ApiHost } from "../host.ts";
import { type BoundMethod, deadlineError } from "../service.ts";
import { type CallConnection, GrpcCall } from "./grpc-call.ts";
import { statusTrailers } from "./header-blocks.ts";
import { isExpired, readRequestHeaders, readTimeout } from "./request-headers.ts";

export interface GrpcOptions {
  readonly host: ApiHost;
  /** Keyed by "/package.Service/Method". */
  readonly methods: ReadonlyMap<string, BoundMethod>;
  readonly messageBytesMax: number;
  readonly observer?: ConnectionObserver | undefined;
}

/** Starts a call on a new stream and returns its listener. Returns undefined if the request is not gRPC. */
export function openCall(
  stream: ServerStream,
  { fields, connection }: { readonly fields: readonly HeaderField[]; readonly connection: CallConnection },
  { host, methods, messageBytesMax, observer }: GrpcOptions,
): StreamListener | undefined {
  const headers = readRequestHeaders(fields);
  if (headers === undefined) return undefined;
  const { path, encoding, timeout } = headers;
  const method = methods.get(path);
  if (method === undefined) return refuseStream(stream, new RpcError("unimplemented", unknownMethod(methods, path)));
  if (encoding !== "identity") {
    const message = `grpc: Decompressor is not installed for grpc-encoding "${encoding}"`;
    return refuseStream(stream, new RpcError("unimplemented", message));
  }
  const timeoutMs = timeout === undefined ? undefined : readTimeout(timeout);
  if (timeout !== undefined && timeoutMs === undefined)
    return refuseStream(stream, new RpcError("internal", `malformed grpc-timeout: ${timeout}`));
  if (isExpired(timeoutMs)) return refuseStream(stream, deadlineError());
  const startedAt = host.clock.now();
  observer?.started?.(method, fields.find(({ name }) => name === "client-api-version")?.value);
  const ended = (status: number): void => observer?.handled?.(method, status, host.clock.now() - startedAt);
  return new GrpcCall(stream, { method, fields, timeoutMs, messageBytesMax, ended, connection });
}

/** Rejects a stream before its request is read. */
function refuseStream(stream: ServerStream, { status, message }: RpcError): StreamListener {
  const noop = () => undefined;
  stream.sendTrailers(statusTrailers(status, message, { whole: true }));
  return { data: noop, ended: noop, cancelled: () => stream.reset(ERROR.cancel), drained: noop };
}

/** grpc-go's text, which clients may look for. */
function unknownMethod(methods: ReadonlyMap<string, BoundMethod>, path: string): string {
  const [, service = "", name] = path.split("/");
  if (name === undefined) return `malformed method name: "${path}"`;
  const isService = [...methods.values()].some((method) => method.service === service);
  return isService ? `unknown method ${name} for service ${service}` : `unknown service ${service}`;
}
