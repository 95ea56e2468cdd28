// The unauthorized-call workload: callers without root access send root-only requests to individual members.
import { create } from "@bufbuild/protobuf";
import { type Client, RpcError } from "../../../client/index.ts";
import { Auth } from "../../../protocol/etcd/proto/index.ts";
import { RPCS, type Rpc } from "../rpcs.ts";
import type { RunStage } from "../stage.ts";
import { credentialsFor, SECRET_KEY } from "../users.ts";
import { firstMessageOf } from "./answers.ts";

const CALLERS = {
  "a caller without a user": undefined,
  "root with a wrong password": { user: "root", password: "wrong" },
  bob: credentialsFor("bob"),
};

type Caller = keyof typeof CALLERS;

/**
 * An action returns the revision of its response if the member authorizes it from local state, and otherwise undefined.
 */
const ACTIONS: Readonly<Record<string, (client: Client, signal: AbortSignal) => Promise<number | undefined>>> = {
  "a serializable get": async (client) => (await client.get(SECRET_KEY, { serializable: true })).header.revision,
  "a watch": async (client, signal) => {
    for await (const { header } of client.watch(SECRET_KEY, { startRevision: 1, requireLeader: false, signal })) {
      return header.revision;
    }
    throw new RpcError("cancelled", "the watch delivered nothing");
  },
  "a get": (client) => client.get(SECRET_KEY).then(() => undefined),
  "a put": (client) => client.put(SECRET_KEY, "overwritten").then(() => undefined),
  "the list of users": (client) => client.auth.users().then(() => undefined),
};

const REFUSALS = ["permission-denied", "unauthenticated", "invalid-argument"];
const TIMEOUT_MS = 1500;
const RPCS_TRIED = 8;

export async function runUnauthorizedCalls(stage: RunStage): Promise<void> {
  const random = stage.run.random("trespasser");
  while (stage.phase === "faults") {
    await stage.run.sleep(random.integer({ from: 200, to: 3000 }));
    if (stage.phase === "faults")
      await tryUnauthorizedCalls(stage, random.pick(stage.run.members), random.pick(Object.keys(CALLERS) as Caller[]));
  }
}

/** Tries every action at once, as one caller. */
export async function tryUnauthorizedCalls(stage: RunStage, member: string, caller: Caller): Promise<void> {
  const { run, evidence, counts } = stage;
  const credentials = CALLERS[caller];
  await using client = stage.connect(undefined, { members: [member], credentials, requestTimeoutMs: TIMEOUT_MS });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const attempts = Object.entries(ACTIONS).map(async ([action, attempt]) => {
    try {
      const revision = await attempt(client, signal);
      // A member that hasn't applied `auth enable` yet may serve older data (docs/operate/security.md). One
      // that joined later may not.
      const isLagging = revision !== undefined && revision <= (evidence.authRevision ?? 0);
      if (!(isLagging && stage.initialMembers.includes(member)))
        evidence.unauthorizedCalls.push({ caller, action, member, at: run.nowMs });
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      if (REFUSALS.includes(error.code)) counts["trespassers refused"]++;
    }
  });
  await Promise.all(attempts);
}

/**
 * Sends a sample of RPCs with insufficient credentials to an up-to-date member. The requests can be empty, because
 * authorization precedes validation.
 */
export async function tryUnauthorizedRpcs(stage: RunStage, member: string): Promise<void> {
  const random = stage.run.random("trespasser/rpcs");
  const caller = random.pick(["a caller without a user", "bob"] as const);
  const refusal = caller === "bob" ? "etcdserver: permission denied" : "etcdserver: user name is empty";
  const forbidden = RPCS.filter(({ needs }) => needs === "root" || (needs === "user" && caller !== "bob"));
  await using client = stage.connect(undefined, { members: [member], credentials: CALLERS[caller] });
  const attempts = random
    .shuffle(forbidden)
    .slice(0, RPCS_TRIED)
    .map(async ({ method }) => {
      const outcome = await sendEmpty(client, method).then(
        () => "success",
        (error: RpcError) => (["unavailable", "deadline-exceeded"].includes(error.code) ? undefined : error.message),
      );
      if (outcome === undefined) return; // the leader may still change
      if (outcome === refusal) stage.counts["trespassers refused"]++;
      else
        stage.evidence.unauthorizedCalls.push({
          caller,
          action: `${method.name} (with "${outcome}")`,
          member,
          at: stage.run.nowMs,
        });
    });
  await Promise.all(attempts);
}

async function sendEmpty({ connection }: Client, method: Rpc["method"]): Promise<unknown> {
  if (method.methodKind === "unary") return connection.unary({ ...method, methodKind: "unary" }, {}, { kind: "write" });
  if (method.methodKind === "server_streaming")
    return firstMessageOf(await connection.answers({ ...method, methodKind: "server_streaming" }, {}));
  const { stream } = await connection.duplex({ ...method, methodKind: "bidi_streaming" }, { requireLeader: false });
  stream.end(create(method.input));
  return firstMessageOf(stream);
}

/** Obtains a token, and checks that it is rejected after it has expired. */
export async function useExpiredToken(stage: RunStage, ttlMs: number): Promise<void> {
  const { run, evidence, counts } = stage;
  await using client = stage.connect(undefined);
  const { user: name, password } = credentialsFor("root");
  const { token } = await client.connection.unary(Auth.method.authenticate, { name, password }, { kind: "read" });
  await run.sleep(ttlMs + 1);
  const users = client.connection.unary(Auth.method.userList, {}, { kind: "read", metadata: { token } });
  if ((await stage.tryCall(users, "unauthenticated")) === undefined) counts["expired tokens refused"]++;
  else
    evidence.unauthorizedCalls.push({
      caller: "root with an expired token",
      action: "UserList",
      member: "a member",
      at: run.nowMs,
    });
}
