// Runs all calls of all callers against a member in one state.
import assert from "node:assert/strict";
import type { ClusterState } from "./admin.ts";
import type { Answer } from "./answer.ts";
import { type Caller, refusedCallers } from "./callers.ts";
import { type Call, callsOf } from "./calls.ts";
import { Connections } from "./connections.ts";
import { type GuardedCluster, portsOf } from "./guarded-cluster.ts";
import { faultsOf, isPermitted } from "./oracle.ts";
import type { Secrets } from "./secrets.ts";
import { send } from "./send.ts";
import type { Subject } from "./states.ts";

export interface Result {
  readonly caller: Caller;
  readonly call: Call;
  readonly answer: Answer;
}

export interface Run {
  readonly results: readonly Result[];
  /** One line per request and broken rule. */
  readonly faults: readonly string[];
}

/** The limit on unsent calls per caller. More would overflow the member's listen backlog. */
const UNWRITTEN_MAX = 8;

export async function runMatrix(cluster: GuardedCluster, subject: Subject): Promise<Run> {
  const all = callsOf(await cluster.targets());
  const callers = [...(await refusedCallers(cluster)), ...(subject.callers ?? [])];
  const before = await guardedState(cluster, subject);
  using opened = new DisposableStack();
  const plans = callers.map((caller) => ({
    connections: opened.use(new Connections(caller, portsOf(subject.member))),
    // Skip the writes that this caller is allowed to make, because they would mask an unauthorized change.
    calls: all.filter((call) => !(call.expectation.changes && isPermitted(caller, call))),
  }));
  if (subject.stop !== undefined) {
    await Promise.all(plans.map(({ connections, calls }) => connections.reserve(calls)));
    await subject.stop();
  }
  const pending = await Promise.all(
    plans.map(({ connections, calls }) => sendAll(calls, connections, cluster.secrets)),
  );
  const answered = Promise.all(pending.flat());
  if (subject.release === undefined) await answered;
  await subject.prove();
  await subject.release?.();
  const results = await answered;
  const faults = summary(results, subject);
  try {
    assert.deepEqual(await guardedState(cluster, subject), before);
  } catch (error) {
    faults.push(`the cluster has changed: ${error}`);
  }
  return { results, faults };
}

/** Resolves when all calls have been sent. Their responses may arrive much later. */
export async function sendAll(
  calls: readonly Call[],
  connections: Connections,
  secrets: Secrets,
): Promise<readonly Promise<Result>[]> {
  const results: Promise<Result>[] = [];
  const queue = calls.values();
  const sendQueued = async (): Promise<void> => {
    for (const call of queue) {
      const sent = send(call, connections, secrets);
      results.push(sent.answer.then((answer) => ({ caller: connections.caller, call, answer })));
      await sent.written;
    }
  };
  await Promise.all(Array.from({ length: UNWRITTEN_MAX }, sendQueued));
  return results;
}

async function guardedState(cluster: GuardedCluster, { changes = [] }: Subject): Promise<object> {
  const state: Partial<ClusterState> = await cluster.admin.clusterState();
  for (const part of changes) delete state[part];
  return state;
}

/** Groups the violations by request, because one missing check fails on every transport. */
export function summary(results: readonly Result[], subject: Subject): string[] {
  const faulty = results
    .map((result) => ({ ...result, faults: faultsOf(result.answer, { ...result, subject }) }))
    .filter(({ faults }) => faults.length > 0);
  return [...Map.groupBy(faulty, ({ call }) => call.name)].map(([name, group]) => {
    const list = (names: readonly string[]): string => [...new Set(names)].join(", ");
    return [
      `${name} ${list(group.flatMap(({ faults }) => faults))}`,
      `callers: ${list(group.map(({ caller }) => caller.name))}`,
      `transports: ${list(group.map(({ call }) => call.transport.name))}`,
      `first of ${group.length} responses: ${JSON.stringify(group[0]?.answer.text.slice(0, 300))}`,
    ].join("\n    ");
  });
}
