// The types of the table of calls, and the expansion of a method's entry into one row for each transport.
import {
  create,
  type DescMethod,
  type DescService,
  type MessageInitShape,
  toBinary,
  toJsonString,
} from "@bufbuild/protobuf";
import { GATEWAY_PATHS } from "../../../src/db/api/gateway/gateway-paths.ts";
import { type Exchange, type Stall, type Transport, withPrefix } from "./callers.ts";
import type { Fixture, LimitedMember } from "./limited-member.ts";

export interface Load {
  readonly needs?: readonly Fixture[];
  /** Default: 1,000. */
  readonly callers?: number;
  /**
   * What the callers must get, besides no indefinite outcome:
   *
   *   some responses   at least one response; the remaining callers are cancelled after a while (the default)
   *   all responses    a response for every caller
   *   all outcomes     a response or a definite error for every caller
   *   a pattern        like "some responses", for a request that is always rejected with this error
   */
  readonly expect?: "some responses" | "all responses" | "all outcomes" | RegExp;
  readonly until?: Exchange["until"];
  /** Runs when every caller has received its first message, for example to cause a watch event. */
  readonly trigger?: Fixture;
  /** Set if the next row needs a new member. */
  readonly destructive?: true;
}

export interface Row extends Load {
  readonly name: string;
  readonly transport: Transport;
  readonly path: string;
  /** Returns a function from a caller's index to its request body. */
  readonly bodies: (member: LimitedMember) => Promise<(index: number) => Buffer>;
  /** 1,000 more clients, which stall in this call before the row's callers start. */
  readonly beside?: { readonly stall: Stall; readonly row: Row };
}

/** One way to call a method. */
export type Call<Request> = Load & {
  /** Distinguishes the calls of one method in the names of their rows. */
  readonly label?: string;
  /** How many times a streaming caller sends its request. */
  readonly repeat?: number;
} & (
    | { /** Encoded once, and shared by all callers. */ readonly request: Request }
    | { readonly requestFor: (member: LimitedMember) => Promise<Request> }
    | { /** Encoded for each caller, so it must be small. */ readonly each: (index: number) => Request }
  );

type CallOf<Method extends DescMethod> = Call<MessageInitShape<Method["input"]>>;

/** The rows of a service. A method without a call does not compile. */
export function serviceRows<Service extends DescService>(
  service: Service,
  calls: {
    readonly [Name in keyof Service["method"]]: readonly [
      CallOf<Service["method"][Name]>,
      ...CallOf<Service["method"][Name]>[],
    ];
  },
): Row[] {
  const byName: Readonly<Record<string, readonly CallOf<DescMethod>[]>> = calls;
  return service.methods.flatMap((method) => (byName[method.localName] ?? []).flatMap((one) => callRows(method, one)));
}

/** One row for gRPC, one for each gateway path, and one for a WebSocket if the method streams its requests. */
export function callRows<Method extends DescMethod>(method: Method, call: CallOf<Method>): Row[] {
  const rpcPath = `/${method.parent.typeName}/${method.name}`;
  const paths = [...GATEWAY_PATHS].flatMap(([path, target]) => (target === rpcPath ? [path] : []));
  const input: Method["input"] = method.input;
  const row = (transport: Transport, path: string): Row => {
    const encode = (request: MessageInitShape<Method["input"]>): Buffer => {
      const message = create(input, request);
      const bytes =
        transport === "gRPC"
          ? withPrefix(toBinary(input, message))
          : Buffer.from(`${toJsonString(input, message, { useProtoFieldName: true })}\n`);
      return Buffer.concat(Array.from({ length: call.repeat ?? 1 }, () => bytes));
    };
    const bodies: Row["bodies"] = async (member) => {
      if ("each" in call) return (index) => encode(call.each(index));
      const body = encode("request" in call ? call.request : await call.requestFor(member));
      return () => body;
    };
    const name = [`${method.parent.name}.${method.name}`, call.label, transport !== "gRPC" && `${transport} ${path}`];
    return { ...call, name: name.filter(Boolean).join(", "), transport, path, bodies };
  };
  return [
    row("gRPC", rpcPath),
    ...paths.map((path) => row("JSON", path)),
    ...(method.methodKind === "bidi_streaming" ? paths.map((path) => row("WebSocket", path)) : []),
  ];
}

export function overGrpc<Method extends DescMethod>(method: Method, call: CallOf<Method>): Row[] {
  return callRows(method, call).filter(({ transport }) => transport === "gRPC");
}

export function getRow(route: string, { query = "", ...load }: Load & { readonly query?: string } = {}): Row {
  const bodies = async () => () => Buffer.alloc(0);
  return { expect: "all outcomes", ...load, name: `GET ${route}`, transport: "GET", path: route + query, bodies };
}
