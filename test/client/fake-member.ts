// A scripted member, served by grpc-js.
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import {
  type handleBidiStreamingCall,
  type handleUnaryCall,
  Server,
  ServerCredentials,
  type ServerDuplexStream,
  status,
} from "@grpc/grpc-js";
import {
  KV,
  Lease,
  LeaseKeepAliveRequestSchema,
  LeaseKeepAliveResponseSchema,
  LeaseRevokeRequestSchema,
  LeaseRevokeResponseSchema,
  PutRequestSchema,
  PutResponseSchema,
  RangeRequestSchema,
  RangeResponseSchema,
  Watch,
  type WatchRequest,
  WatchRequestSchema,
  WatchResponseSchema,
} from "../../src/protocol/etcd/proto/index.ts";

/** The scripted reaction to a call: a response, a gRPC error, no response, or a broken connection. */
export type Answer<T> = T | { readonly code: status; readonly details: string } | "silence" | "break the connection";

/** The server's side of a watch stream. */
export interface WatchStream {
  readonly request: WatchRequest;
  send(response: MessageInitShape<typeof WatchResponseSchema>): void;
  fail(code: status, details: string): void;
  end(): void;
}

export interface FakeAnswers {
  readonly put?: () => Answer<MessageInitShape<typeof PutResponseSchema>>;
  readonly range?: () => Answer<MessageInitShape<typeof RangeResponseSchema>>;
  readonly keepAlive?: () => Answer<MessageInitShape<typeof LeaseKeepAliveResponseSchema>>;
  readonly revoke?: () => Answer<MessageInitShape<typeof LeaseRevokeResponseSchema>>;
  readonly watch?: (stream: WatchStream) => void;
}

export class FakeMember implements AsyncDisposable {
  readonly endpoint: string;
  /** The calls that have come in, by method. */
  readonly calls = { put: 0, range: 0, keepAlive: 0, revoke: 0, watch: 0 };
  readonly #server: Server;

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.endpoint = `127.0.0.1:${port}`;
  }

  /** Starts a member on a free port. Pass `credentials` to enable TLS. */
  static async start(
    answers: FakeAnswers,
    { credentials = ServerCredentials.createInsecure() }: { readonly credentials?: ServerCredentials } = {},
  ): Promise<FakeMember> {
    const server = new Server();
    const port = await new Promise<number>((resolve, reject) =>
      server.bindAsync("127.0.0.1:0", credentials, (error, bound) => (error === null ? resolve(bound) : reject(error))),
    );
    const member = new FakeMember(server, port);
    member.#serve(answers);
    return member;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#server.forceShutdown();
  }

  #serve({ put, range, keepAlive, revoke, watch }: FakeAnswers): void {
    const unary =
      <T>(
        name: "put" | "range" | "revoke",
        answer: (() => Answer<T>) | undefined,
        encode: (message: T) => Buffer,
      ): handleUnaryCall<Uint8Array, Buffer> =>
      (_call, callback) => {
        this.calls[name] += 1;
        const given = answer?.() ?? { code: status.UNIMPLEMENTED, details: "" };
        if (given === "silence") return;
        if (given === "break the connection") return this.#server.forceShutdown();
        if (isError(given)) callback(given);
        else callback(null, encode(given));
      };
    const watching: handleBidiStreamingCall<WatchRequest, Buffer> = (call) => {
      this.calls.watch += 1;
      call.on("error", () => {});
      call.once("data", (request: WatchRequest) => watch?.(watchStream(call, request)));
    };
    const renewing: handleBidiStreamingCall<unknown, Buffer> = (call) => {
      call.on("error", () => {});
      call.on("data", () => {
        this.calls.keepAlive += 1;
        const given = keepAlive?.() ?? "silence";
        if (given === "silence") return;
        if (given === "break the connection") return this.#server.forceShutdown();
        if (isError(given)) call.emit("error", given);
        else call.write(encoder(LeaseKeepAliveResponseSchema)(given));
      });
    };
    this.#server.addService(
      {
        put: definition(KV.method.put, PutRequestSchema, false),
        range: definition(KV.method.range, RangeRequestSchema, false),
        revoke: definition(Lease.method.leaseRevoke, LeaseRevokeRequestSchema, false),
        watch: definition(Watch.method.watch, WatchRequestSchema, true),
        keepAlive: definition(Lease.method.leaseKeepAlive, LeaseKeepAliveRequestSchema, true),
      },
      {
        put: unary("put", put, encoder(PutResponseSchema)),
        range: unary("range", range, encoder(RangeResponseSchema)),
        revoke: unary("revoke", revoke, encoder(LeaseRevokeResponseSchema)),
        watch: watching,
        keepAlive: renewing,
      },
    );
  }
}

function watchStream(call: ServerDuplexStream<WatchRequest, Buffer>, request: WatchRequest): WatchStream {
  return {
    request,
    send: (response) => void call.write(encoder(WatchResponseSchema)(response)),
    fail: (code, details) => void call.emit("error", { code, details }),
    end: () => call.end(),
  };
}

function definition<D extends DescMessage>(
  method: { readonly name: string; readonly parent: { readonly typeName: string } },
  request: D,
  isStream: boolean,
) {
  return {
    path: `/${method.parent.typeName}/${method.name}`,
    requestStream: isStream,
    responseStream: isStream,
    requestSerialize: (message: MessageShape<D>) => Buffer.from(toBinary(request, message)),
    requestDeserialize: (bytes: Buffer) => fromBinary(request, bytes),
    responseSerialize: (bytes: Buffer) => bytes,
    responseDeserialize: (bytes: Buffer) => bytes,
  };
}

function encoder<D extends DescMessage>(schema: D): (message: MessageInitShape<D>) => Buffer {
  return (message) => Buffer.from(toBinary(schema, create(schema, message)));
}

function isError(answer: unknown): answer is { readonly code: status; readonly details: string } {
  return typeof answer === "object" && answer !== null && "code" in answer;
}
