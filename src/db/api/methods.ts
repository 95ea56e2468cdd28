// All methods of the API, without their handlers.
import type { DescMethod, DescService } from "@bufbuild/protobuf";
import {
  Auth,
  Cluster,
  Counters,
  Election,
  Health,
  KV,
  Lease,
  Lock,
  Maintenance,
  Tokens,
  Watch,
} from "../../protocol/etcd/proto/index.ts";
import type { BoundMethod } from "./service.ts";

export type Method = Pick<BoundMethod, "path" | "service" | "name" | "kind">;

export const SERVICES: readonly DescService[] = [
  KV,
  Watch,
  Lease,
  Cluster,
  Maintenance,
  Auth,
  Lock,
  Election,
  Health,
  Tokens,
  Counters,
];

export const METHODS: readonly Method[] = SERVICES.flatMap(({ typeName, methods }) =>
  methods.map((method) => ({
    path: `/${typeName}/${method.name}`,
    service: typeName,
    name: method.name,
    kind: kindOf(method),
  })),
);

function kindOf({ methodKind, name }: DescMethod): Method["kind"] {
  if (methodKind === "unary") return "unary";
  if (methodKind === "client_streaming") throw new Error(`${name}: no service of etcd has such a method`);
  return methodKind === "server_streaming" ? "server_stream" : "bidi_stream";
}
