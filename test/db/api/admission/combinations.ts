// Runs every combination of client, method and `hasleader` header against a member in a given state.
import { METHODS, type Method } from "../../../../src/db/api/index.ts";
import { Health } from "../../../../src/protocol/etcd/proto/index.ts";
import { CLIENTS, type ClientModel } from "./clients.ts";
import { type Outcome, type StubCall, StubMember, type StubState } from "./stub-member.ts";

export const STATES = {
  healthy: {},
  starting: { isStarting: true },
  joining: { isJoining: true, isStale: true },
  "joining, no leader yet": { isJoining: true, isStale: true, leader: "none yet", outage: "no-leader-yet" },
  "no leader yet": { isStale: true, leader: "none yet", outage: "no-leader-yet" },
  "catching up": { outage: "catching-up" },
  "leader lost": { leader: "lost" },
  "leader lost before the member caught up": { isStale: true, leader: "lost" },
  "not replicating": { outage: "not-replicating" },
  "disk slow": { isDiskSlow: true },
  "disk hung": { outage: "disk-hung" },
  "disk full": { outage: "disk-full" },
  "disk full, read-only": { outage: "disk-full", leader: "none yet" },
  learner: { isLearner: true },
  "learner, catching up": { isLearner: true, outage: "catching-up" },
} as const satisfies Record<string, StubState>;

export interface Combination extends StubCall {
  readonly client: ClientModel;
  readonly method: Method;
  /** The method's name, with a suffix for a serializable request. */
  readonly label: string;
  readonly requiresLeader: boolean;
}

export type Cell = Combination & Outcome;

const SERIALIZABLE_REQUESTS: Readonly<Record<string, object>> = {
  Range: { serializable: true },
  RangeStream: { serializable: true },
  Txn: { success: [{ request: { case: "requestRange", value: { serializable: true } } }] },
};

const REQUESTS = METHODS.filter(({ service }) => service !== Health.typeName).flatMap((method) => {
  const plain = { method, path: method.path, label: method.name };
  const request = SERIALIZABLE_REQUESTS[method.name];
  return request === undefined ? [plain] : [plain, { ...plain, label: `${method.name}(serializable)`, request }];
});

const COMBINATIONS: readonly Combination[] = [false, true].flatMap((requiresLeader) =>
  CLIENTS.flatMap((client) =>
    REQUESTS.map((request) => ({
      ...request,
      client,
      requiresLeader,
      headers: { ...client.headers, "grpc-timeout": "10S", ...(requiresLeader && { hasleader: "true" }) },
      connection: `${client.name} ${request.label} ${requiresLeader}`,
    })),
  ),
);

/** Returns the outcomes of calls that arrive while the member is in `state`, which never changes. */
export async function newCalls(state: StubState): Promise<readonly Cell[]> {
  const member = new StubMember(state);
  if (state.isDiskSlow) {
    // A slow member serves each connection for a second before it rejects a call.
    for (const combination of COMBINATIONS) member.call(combination);
    await member.runTimers();
    member.clock.pass(1000);
  }
  const cells = COMBINATIONS.map((combination) => Object.assign(member.call(combination), combination));
  await member.runTimers();
  return cells;
}

/** Returns the outcomes of streams that are open when a healthy member enters `state`. */
export async function openStreams(state: StubState): Promise<readonly Cell[]> {
  const member = new StubMember({});
  const streams = COMBINATIONS.filter(({ method }) => method.kind !== "unary");
  const cells = streams.map((combination) => Object.assign(member.call(combination), combination));
  await member.runTimers();
  member.enter(state);
  await member.runTimers();
  return cells;
}
