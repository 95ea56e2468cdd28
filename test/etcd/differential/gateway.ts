// Sends the differential tester's requests through the JSON gateway, converting its messages to and from JSON.
import { GATEWAY_PATHS } from "../../../src/db/api/gateway/gateway-paths.ts";
import { type AnyMessage, type AnyValue, fieldsOf, isMessage } from "../../support/wire/messages.ts";
import { RPCS, type Rpc } from "../../support/wire/rpcs.ts";

const PATHS: ReadonlyMap<string, string> = new Map([...GATEWAY_PATHS].map(([path, method]) => [method, path]));
/** The gateway returns enum values by name. */
const PERMISSION_TYPES = ["READ", "WRITE", "READWRITE"];

type Answer = { readonly message: AnyMessage } | { readonly failure: string };

/** Makes one call to the server at `url`. */
export async function callGateway(
  url: string,
  rpc: Rpc,
  { request, token }: { readonly request: AnyMessage; readonly token: string | undefined },
): Promise<Answer> {
  const names = RPCS[rpc];
  const response = await fetch(url + PATHS.get(names.path), {
    method: "POST",
    body: JSON.stringify(toJson(names.request, request)),
    headers: token === undefined ? {} : { authorization: token },
  });
  const { result, error, ...body } = (await response.json()) as AnyMessage;
  // Streaming calls, such as LeaseKeepAlive, wrap each response in `result` or `error`.
  if (typeof error === "object") {
    const { grpc_code, message } = error as AnyMessage;
    return { failure: `code ${String(grpc_code)}: ${String(message)}` };
  }
  if (error !== undefined) return { failure: `code ${String(body["code"])}: ${String(body["message"])}` };
  return { message: fromJson(names.response, (result as AnyMessage | undefined) ?? body) };
}

function toJson(name: string, message: AnyMessage): AnyMessage {
  return mapped(name, message, (kind, value) => {
    if (isMessage(kind)) return toJson(kind, value as AnyMessage);
    if (kind === "bytes") return Buffer.from(value as string, "latin1").toString("base64");
    return kind === "int64" || kind === "uint64" ? String(value) : value;
  });
}

function fromJson(name: string, message: AnyMessage): AnyMessage {
  return mapped(name, message, (kind, value) => {
    if (isMessage(kind)) return fromJson(kind, value as AnyMessage);
    if (kind === "bytes") return Buffer.from(value as string, "base64").toString("latin1");
    if (kind === "enum") return typeof value === "string" ? PERMISSION_TYPES.indexOf(value) : value;
    if (kind !== "int64" && kind !== "uint64") return value;
    return Number.isSafeInteger(Number(value)) ? Number(value) : BigInt(value as string);
  });
}

function mapped(name: string, message: AnyMessage, map: (kind: string, value: AnyValue) => AnyValue): AnyMessage {
  const fields = fieldsOf(name);
  const entries = Object.entries(message).map(([field, value]) => {
    const kind = fields[field]?.[1];
    if (kind === undefined) return [field, value]; // an unknown field is later reported as a difference
    return [field, Array.isArray(value) ? value.map((one: AnyValue) => map(kind, one)) : map(kind, value)];
  });
  return Object.fromEntries(entries) as AnyMessage;
}
