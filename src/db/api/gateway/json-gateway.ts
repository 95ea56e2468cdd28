// The JSON gateway, as in etcd: the gRPC methods at POST /v3/..., with bytes in base64 and 64-bit numbers as strings.

import type { DescMessage, MessageShape } from "@bufbuild/protobuf";
import { AssertionError, encodeText, messageOf } from "../../../base/index.ts";
import { type RpcCode, RpcError } from "../../../protocol/etcd/index.ts";
import type { ConnectionObserver } from "../client-socket.ts";
import { NARROW_FIELDS_MAX } from "../field-limit.ts";
import type { ApiHost } from "../host.ts";
import type { HttpRequest, HttpResponse } from "../http/http-exchange.ts";
import type { ClientMemory } from "../memory/index.ts";
import { DisconnectError } from "../rejection.ts";
import { Semaphore } from "../semaphore.ts";
import { type BoundMethod, Encoded } from "../service.ts";
import { GATEWAY_PATHS, gatewayPathOf } from "./gateway-paths.ts";
import { bodyObjects, JsonCall, readBody } from "./json-call.ts";
import { jsonChunks } from "./json-chunks.ts";
import { countValues } from "./json-scanner.ts";
import { fromJsonText, toJsonText } from "./json-text.ts";

type Request = MessageShape<DescMessage>;

/** The HTTP status and reason phrase for each gRPC code. */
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

export interface JsonGatewayOptions {
  readonly host: ApiHost;
  readonly memory: ClientMemory;
  readonly messageBytesMax: number;
  /** The limit on concurrent calls across all clients. Further calls wait. Default: no limit. */
  readonly callsMax?: number | undefined;
  readonly observer?: ConnectionObserver | undefined;
}

interface Exchange {
  readonly request: HttpRequest;
  readonly response: HttpResponse;
}

/** Serves the paths below /v3/. */
export class JsonGateway {
  private readonly methods: ReadonlyMap<string, BoundMethod>;
  private readonly options: JsonGatewayOptions;
  private readonly calls: Semaphore;

  constructor(methods: ReadonlyMap<string, BoundMethod>, options: JsonGatewayOptions) {
    this.methods = methods;
    this.options = options;
    this.calls = new Semaphore({ permits: options.callsMax ?? Number.POSITIVE_INFINITY });
  }

  /** Serves a request, or returns undefined if its path does not belong to the gateway. */
  serve(request: HttpRequest, response: HttpResponse): Promise<void> | undefined {
    const path = gatewayPathOf(request.url ?? "");
    return path === undefined ? undefined : this.serveMethod(path, request, response);
  }

  private async serveMethod(path: string, request: HttpRequest, response: HttpResponse): Promise<void> {
    const method = this.methods.get(GATEWAY_PATHS.get(path) ?? "");
    if (method === undefined) sendPlainText(response, 404, "Not Found");
    else if (request.method !== "POST") sendPlainText(response, 405, "Method Not Allowed");
    else await this.answer(method, request, response);
  }

  private async answer(method: BoundMethod, request: HttpRequest, response: HttpResponse): Promise<void> {
    const { host, observer } = this.options;
    const startedAt = host.clock.now();
    observer?.started?.(method, undefined);
    const call = new JsonCall(request, response, method, this.options);
    let status = 0;
    try {
      await call.withDeadline(() =>
        this.calls.runUnlessCancelled(call, () =>
          method.kind === "unary"
            ? this.answerUnary(method, call, { request, response })
            : this.answerStream(method, call, { request, response }),
        ),
      );
    } catch (thrown) {
      if (thrown instanceof AssertionError) throw thrown;
      // The HTTP status is already sent, so only a truncated response can signal the error.
      if (method.kind === "unary" && response.headersSent) response.destroy();
      if (thrown instanceof DisconnectError) response.destroy();
      const error = thrown instanceof RpcError ? thrown : new RpcError("unknown", messageOf(thrown));
      const [httpStatus] = HTTP_STATUSES[error.code];
      status = error.status;
      const { message } = error;
      const body = method.kind === "unary" ? { error: message, code: status, message } : streamErrorBody(error);
      await call.waitForQueuedLines();
      sendJson(response, httpStatus, body);
    }
    call.memory?.close();
    request.on("data", host.checkGarbage).resume(); // the connection is reusable once the rest of the request is read
    observer?.handled?.(method, status, host.clock.now() - startedAt);
  }

  private async answerUnary(
    method: Extract<BoundMethod, { kind: "unary" }>,
    call: JsonCall,
    { request, response }: Exchange,
  ): Promise<void> {
    const message = await this.decode(method, await readBody(request, call, this.options.messageBytesMax), call);
    const result = await method.handle(message as never, call);
    try {
      if (call.isCancelled) return;
      response.writeHead(200, { "content-type": "application/json" });
      if (result instanceof Encoded) {
        await call.write(jsonChunks(method.output, result.consumable(call.memory).chunks), result.compactionWait);
      } else call.writePart(encodeText(toJsonText(method.output, result)));
      response.end();
    } finally {
      if (result instanceof Encoded) result.release();
    }
  }

  private async answerStream(
    method: Exclude<BoundMethod, { kind: "unary" }>,
    call: JsonCall,
    { request, response }: Exchange,
  ): Promise<void> {
    if (method.kind === "server_stream") {
      const message = await this.decode(method, await readBody(request, call, this.options.messageBytesMax), call);
      await method.handle(message as never, call, call);
    } else {
      await method.handle(this.messages(method, request, call) as never, call, call);
    }
    await call.waitForQueuedLines();
    if (call.isCancelled) return;
    if (!response.headersSent) response.writeHead(200, { "content-type": "application/json" });
    response.end();
  }

  /** A client may send several requests, with pauses between them. */
  private async *messages(method: BoundMethod, request: HttpRequest, call: JsonCall): AsyncGenerator<Request> {
    const { scheduler } = this.options.host;
    for await (const text of bodyObjects(request, call, this.options.messageBytesMax)) {
      if (!scheduler.hasTime()) await scheduler.nextTurn();
      if (call.isCancelled) return;
      call.memory?.releaseObjects();
      yield this.decode(method, text, call);
    }
  }

  private async decode(method: BoundMethod, text: string, call: JsonCall): Promise<Request> {
    if (text.length > NARROW_FIELDS_MAX && countValues(text, NARROW_FIELDS_MAX) > NARROW_FIELDS_MAX) {
      await method.checkCaller?.(call);
      call.memory?.admitObjects((valuesMax) => countValues(text, valuesMax));
    }
    const message = fromJsonText(method.input, text);
    call.setRequest(message, text.length, this.options.messageBytesMax);
    return message;
  }
}

/** The last line of a stream that fails. */
export function streamErrorBody({ code, status, message }: RpcError): object {
  const [httpStatus, httpText] = HTTP_STATUSES[code];
  return { error: { grpc_code: status, http_code: httpStatus, message, http_status: httpText, code: status } };
}

function sendPlainText(response: HttpResponse, status: number, text: string): void {
  response.writeHead(status, { "content-type": "text/plain; charset=utf-8", "x-content-type-options": "nosniff" });
  response.end(`${text}\n`);
}

/** Sends a whole response, or the last line of a stream. */
function sendJson(response: HttpResponse, status: number, body: object): void {
  if (response.destroyed) return;
  if (!response.headersSent) response.writeHead(status, { "content-type": "application/json" });
  response.end(`${JSON.stringify(body)}\n`);
}
