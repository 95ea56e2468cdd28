// The clients that admission control is tested against: their headers, and the errors after which they try another
// member. Each rule names the source files from which it was taken.
import { leavesMember, meaningOf } from "../../../../src/client/errors.ts";
import type { Method } from "../../../../src/db/api/index.ts";
import { DisconnectError } from "../../../../src/db/api/rejection.ts";
import type { RpcCode, RpcError } from "../../../../src/protocol/etcd/index.ts";

export interface ClientModel {
  readonly name: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Whether a client with several endpoints repeats the call at another member after this error. */
  failsOver(method: Method, error: RpcError): boolean;
}

const NO_LEADER = "etcdserver: no leader";
const LEARNER = "etcdserver: rpc not supported for learner";

/** The methods with the "repeatable" policy in retry.go. The list is the same from 3.4.23 to 3.7.1. */
const GO_REPEATABLE = [
  ...["Range", "LeaseTimeToLive", "LeaseLeases", "LeaseGrant", "LeaseRevoke", "MemberList", "Alarm", "Status", "Hash"],
  ...["HashKV", "Snapshot", "MoveLeader", "UserList", "UserGet", "RoleGet", "RoleList"],
];
const GO_UNSENT = ["there is no address available", "there is no connection available"];

interface GoRelease {
  readonly grpc: string;
  /** The code with which isSafeRetry recognizes a learner. That check was added in 3.4.32 and 3.5.14. */
  readonly learnerCode?: RpcCode;
  /** Before 3.4.28, getToken in client.go connects to one endpoint after another. */
  readonly authenticatesPerEndpoint?: boolean;
}

/** etcd's client/v3: retry.go, retry_interceptor.go, watch.go and lease.go. */
function goClient(version: string, { grpc, learnerCode, authenticatesPerEndpoint }: GoRelease): ClientModel {
  const isSafeRetry = (name: string, { code, message }: RpcError): boolean => {
    // The client looks a known text up in its own table, so the learner's text with another code is final.
    if (message === LEARNER && learnerCode !== undefined) return code === learnerCode;
    return code === "unavailable" && (GO_REPEATABLE.includes(name) || GO_UNSENT.includes(message));
  };
  return {
    name: `go-${version}`,
    headers: { "client-api-version": version.replace(/\.\d+$/, ""), "user-agent": `grpc-go/${grpc}` },
    failsOver({ name, kind }, error) {
      if (name === "Watch") return reopensWatch(error);
      if (name === "LeaseKeepAlive") return error.message !== NO_LEADER;
      if (kind !== "unary" && name !== "Snapshot") return false;
      // A retry would go to the same endpoint.
      if (name === "Authenticate" && authenticatesPerEndpoint) return !isSafeRetry(name, error);
      return isSafeRetry(name, error);
    },
  };
}

/** The rule of both isHaltErr in the Go client and WatchImpl.shouldReschedule in jetcd. */
function reopensWatch({ code, message }: RpcError): boolean {
  return (code === "unavailable" || code === "internal") && message !== NO_LEADER;
}

export const CLIENTS: readonly ClientModel[] = [
  goClient("3.4.23", { grpc: "1.26.0", authenticatesPerEndpoint: true }),
  goClient("3.4.37", { grpc: "1.58.3", learnerCode: "unavailable" }),
  goClient("3.5.21", { grpc: "1.59.0", learnerCode: "unavailable" }),
  goClient("3.6.0", { grpc: "1.71.1", learnerCode: "failed-precondition" }),
  goClient("3.7.1", { grpc: "1.82.1", learnerCode: "failed-precondition" }),
  {
    // support/Errors.java and impl/WatchImpl.java. Writes are retried only with the option `autoRetry`, assumed here.
    name: "jetcd",
    headers: { "user-agent": "grpc-java-netty/1.70.0" },
    failsOver: ({ name }, error) => (name === "Watch" ? reopensWatch(error) : error.code === "unavailable"),
  },
  {
    // _do_http_request in patroni/dcs/etcd.py.
    name: "patroni-3.0",
    headers: { "user-agent": "Patroni/3.0.2 Python/3.11.2 Linux" },
    failsOver: (_method, error) => error instanceof DisconnectError,
  },
  {
    // patroni/dcs/etcd3.py also treats UNAVAILABLE as a connection error.
    name: "patroni-4.1",
    headers: { "user-agent": "Patroni/4.1.4 Python/3.11.2 Linux" },
    failsOver: (_method, error) => error instanceof DisconnectError || error.code === "unavailable",
  },
  {
    name: "keelson",
    headers: { "user-agent": "keelson" },
    failsOver({ name, kind }, { status, message }) {
      const failure = { type: "status", code: status, details: message } as const;
      const meaning = meaningOf(failure, { isOnlyOne: false });
      const isRead = kind !== "unary" || ["Range", "Status", "MemberList", "Authenticate"].includes(name);
      return leavesMember(failure) && (meaning === "not-now" || (isRead && meaning === "unknown"));
    },
  },
];
