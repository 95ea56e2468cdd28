// Identifies the client library and the call options from the request headers.
import { readTimeout } from "./grpc/request-headers.ts";
import type { Call } from "./service.ts";

export type ClientProfile = {
  /** Whether the client has asked to be rejected by a member that has no leader. */
  readonly requiresLeader: boolean;
  /** The time until the call's deadline when the call was sent, if it has a deadline. */
  readonly timeoutMs: number | undefined;
} & (
  | { readonly kind: "keelson" | "patroni" | "other" }
  /** etcd's Go client. `since` is the first release that has the same retry rules. */
  | { readonly kind: "go"; readonly since: "3.4" | "3.4.28" | "3.6" }
);

export function clientProfileOf(call: Pick<Call, "metadata">): ClientProfile {
  const options = {
    requiresLeader: call.metadata("hasleader") === "true",
    timeoutMs: readTimeout(call.metadata("grpc-timeout") ?? ""),
  };
  const userAgent = call.metadata("user-agent") ?? "";
  const apiVersion = call.metadata("client-api-version");
  if (userAgent.startsWith("Patroni/")) return { ...options, kind: "patroni" };
  if (apiVersion === undefined) return { ...options, kind: userAgent === "keelson" ? "keelson" : "other" };
  const [major = 0, minor = 0] = apiVersion.split(".").map(Number);
  if (major > 3 || (major === 3 && minor >= 6)) return { ...options, kind: "go", since: "3.6" };
  // The header has no patch version, but 3.4.28 also moved from grpc-go 1.26 to 1.58.
  const hasOldGrpc = Number(/grpc-go\/1\.(\d+)/.exec(userAgent)?.[1]) < 58;
  return { ...options, kind: "go", since: apiVersion === "3.4" && hasOldGrpc ? "3.4" : "3.4.28" };
}
