// A test client based on @grpc/grpc-js. It encodes messages with the same protobuf descriptors as the server.
import {
  create,
  type DescMessage,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import * as grpc from "@grpc/grpc-js";

/** The status of a finished call. */
export interface Failure {
  readonly code: number;
  readonly details: string;
}

/** The method descriptors of a service, by name. */
type Methods<Service extends DescService> = Service["method"];
type Input<Service extends DescService, Name extends keyof Methods<Service>> = Methods<Service>[Name]["input"];
type Output<Service extends DescService, Name extends keyof Methods<Service>> = Methods<Service>[Name]["output"];

/** A bidirectional gRPC stream. */
export interface TestStream<Request, Response> {
  send(request: Request): void;
  /** Half-closes the stream. */
  end(): void;
  cancel(): void;
  /** Resolves with the next response. Rejects with the gRPC status if the stream ends first. */
  next(): Promise<Response>;
  /** Reads to the end; resolves with the status. */
  ended(): Promise<Failure>;
  readonly raw: grpc.ClientDuplexStream<Buffer, Buffer>;
}

export class TestClient implements Disposable {
  readonly #client: grpc.Client;

  constructor(address: string) {
    this.#client = new grpc.Client(address, grpc.credentials.createInsecure(), {
      "grpc.max_receive_message_length": -1,
      "grpc.use_local_subchannel_pool": 1,
    });
  }

  [Symbol.dispose](): void {
    this.#client.close();
  }

  /** Calls a unary method; rejects with grpc-js's ServiceError. */
  call<Service extends DescService, Name extends keyof Methods<Service> & string>(
    service: Service,
    name: Name,
    request: MessageInitShape<Input<Service, Name>>,
    { metadata = {}, deadlineMs }: { readonly metadata?: Record<string, string>; readonly deadlineMs?: number } = {},
  ): Promise<MessageShape<Output<Service, Name>>> {
    const { input, output } = method(service, name);
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        pathOf(service, name),
        identity,
        identity,
        Buffer.from(toBinary(input, create(input, request))),
        metadataOf(metadata),
        deadlineMs === undefined ? {} : { deadline: Date.now() + deadlineMs },
        (error, response) => {
          if (error !== null) reject(error);
          else resolve(fromBinary(output, response ?? new Uint8Array(0)) as MessageShape<Output<Service, Name>>);
        },
      );
    });
  }

  /** Sends raw bytes, for malformed requests. */
  raw(path: string, bytes: Uint8Array): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(path, identity, identity, Buffer.from(bytes), (error, response) => {
        if (error !== null) reject(error);
        else resolve(response ?? new Uint8Array(0));
      });
    });
  }

  stream<Service extends DescService, Name extends keyof Methods<Service> & string>(
    service: Service,
    name: Name,
    { metadata = {} }: { readonly metadata?: Record<string, string> } = {},
  ): TestStream<MessageInitShape<Input<Service, Name>>, MessageShape<Output<Service, Name>>> {
    const { input, output } = method(service, name);
    const raw = this.#client.makeBidiStreamRequest(pathOf(service, name), identity, identity, metadataOf(metadata));
    const status = new Promise<Failure>((resolve) => raw.on("status", resolve));
    raw.on("error", () => undefined);
    const responses = raw[Symbol.asyncIterator]();
    return {
      raw,
      async ended() {
        while ((await responses.next().catch(() => ({ done: true }))).done !== true);
        return status;
      },
      send: (request) => void raw.write(Buffer.from(toBinary(input, create(input, request)))),
      end: () => void raw.end(),
      cancel: () => raw.cancel(),
      async next() {
        const { done, value } = await responses.next();
        if (done === true) throw Object.assign(new Error("the stream has ended"), await status);
        return fromBinary(output, value) as MessageShape<Output<Service, Name>>;
      },
    };
  }
}

/** Resolves with the status that the promise rejects with; fails the test if it resolves. */
export async function failureOf(promise: Promise<unknown>): Promise<Failure> {
  try {
    await promise;
  } catch (error) {
    if (error instanceof Error && "code" in error && "details" in error) {
      return { code: Number(error.code), details: String(error.details) };
    }
    throw error;
  }
  throw new Error("the call unexpectedly succeeded");
}

function method(service: DescService, name: string): { readonly input: DescMessage; readonly output: DescMessage } {
  const found = service.method[name];
  if (found === undefined) throw new Error(`no method ${name}`);
  return found;
}

function pathOf(service: DescService, name: string): string {
  return `/${service.typeName}/${service.method[name]?.name}`;
}

function metadataOf(values: Record<string, string>): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [name, value] of Object.entries(values)) metadata.set(name, value);
  return metadata;
}

function identity(bytes: Buffer): Buffer {
  return bytes;
}
