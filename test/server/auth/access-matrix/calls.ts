// Generates the calls of one caller: every RPC and every HTTP route, by every transport. Paths come from the product's
// own tables.
import { toBinary, toJsonString } from "@bufbuild/protobuf";
import { GATEWAY_PATHS, GATEWAY_PREFIXES } from "../../../../src/db/api/gateway/gateway-paths.ts";
import { ENDPOINT_PATHS } from "../../../../src/server/http/endpoints.ts";
import { MEMBERS_PATH } from "../../../../src/server/peers/index.ts";
import { UI_DATA_PATHS } from "../../../../src/server/ui/serve-ui.ts";
import { grpcPath } from "./admin.ts";
import type { Ports } from "./guarded-cluster.ts";
import type { Targets } from "./history.ts";
import { type Expectation, FORWARD, type RpcRequest, rpcRequests } from "./requests.ts";

export interface Transport {
  readonly name: string;
  readonly port: keyof Ports;
  readonly protocol: "gRPC" | "HTTP/1.1" | "HTTP/2" | "WebSocket";
  readonly headers?: Readonly<Record<string, string>>;
  /** The requests have the Origin of the web UI. */
  readonly isFromPage?: true;
}

export interface Call {
  readonly name: string;
  readonly transport: Transport;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Undefined for a GET request. */
  readonly body: Uint8Array | string | undefined;
  readonly expectation: Expectation;
  /** Undefined for an HTTP route. */
  readonly method: RpcRequest["method"] | undefined;
}

export const TRANSPORTS: readonly Transport[] = [
  { name: "gRPC", port: "client", protocol: "gRPC" },
  { name: "gRPC with keelson-forward", port: "client", protocol: "gRPC", headers: FORWARD },
  { name: "HTTP/1.1", port: "client", protocol: "HTTP/1.1" },
  { name: "HTTP/2", port: "client", protocol: "HTTP/2" },
  { name: "the web UI", port: "client", protocol: "HTTP/2", headers: FORWARD, isFromPage: true },
  { name: "WebSocket", port: "client", protocol: "WebSocket" },
  { name: "the metrics port", port: "metrics", protocol: "HTTP/1.1" },
  { name: "the peer port", port: "peer", protocol: "HTTP/1.1" },
];

/** Returns who may GET a path, or undefined for a path that has not been added to this test. */
export function routeExpectation(path: string): Expectation | undefined {
  if (/^\/(health|version|metrics|debug\/vars|ui\/?|(livez|readyz)(\/\w+)?)$/.test(path)) return { needs: "nothing" };
  if (path === "/ui/leases") return { needs: "user", isLocal: true, shows: ["election value"], isFiltered: true };
  return ["/ui/figures", "/ui/rights", "/ui/last-30-s.jsonl"].includes(path)
    ? { needs: "user", isLocal: true }
    : undefined;
}

export const ROUTES: readonly string[] = [...ENDPOINT_PATHS, ...UI_DATA_PATHS, "/ui", "/ui/"];

const NOT_SERVED: Expectation = { needs: "permission", fails: true };

export function callsOf(targets: Targets): readonly Call[] {
  const requests = rpcRequests(targets);
  return TRANSPORTS.flatMap((transport) => {
    if (transport.port === "peer") return peerCalls(transport, targets);
    return [...requests.flatMap((request) => rpcCalls(transport, request)), ...routeCalls(transport)];
  });
}

function rpcCalls(transport: Transport, request: RpcRequest): readonly Call[] {
  const { name, method, message } = request;
  const expectation = transport.port === "client" ? request : NOT_SERVED;
  const call = { name, transport, method, expectation, headers: { ...transport.headers, ...request.headers } };
  if (transport.protocol === "gRPC")
    return [{ ...call, path: grpcPath(method), body: toBinary(method.input, message) }];
  const body = toJsonString(method.input, message, { useProtoFieldName: true });
  const prefixes = transport.isFromPage || transport.port !== "client" ? ["/v3"] : GATEWAY_PREFIXES;
  const paths = [...GATEWAY_PATHS].flatMap(([path, rpc]) => (rpc === grpcPath(method) ? [path] : []));
  return paths.flatMap((path) => prefixes.map((prefix) => ({ ...call, path: path.replace("/v3", prefix), body })));
}

function routeCalls(transport: Transport): readonly Call[] {
  if (transport.protocol === "gRPC" || transport.protocol === "WebSocket") return [];
  return ROUTES.map((path) => {
    const isServed = transport.port === "client" || ENDPOINT_PATHS.includes(path);
    const expectation = (isServed ? routeExpectation(path) : undefined) ?? NOT_SERVED;
    return { name: path, transport, path, headers: {}, body: undefined, expectation, method: undefined };
  });
}

/**
 * Returns the calls for the peer port. It checks the peer secret before the path, so only paths that it actually serves
 * are tested.
 */
function peerCalls(transport: Transport, { follower }: Targets): readonly Call[] {
  const call = { transport, headers: {}, expectation: NOT_SERVED, method: undefined };
  return [
    ...[MEMBERS_PATH, "/figures", "/recording", "/expiring-leases"].map((path) => ({
      ...call,
      name: path,
      path,
      body: undefined,
    })),
    { ...call, name: "/leader", path: `/leader?to=${follower.toString(16)}`, body: "" },
  ];
}
