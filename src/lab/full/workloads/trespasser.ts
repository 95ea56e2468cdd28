// The trespasser: callers other than root ask single members for what only root may have.
import { type Client, RpcError } from "../../../client/index.ts";
import type { RunStage } from "../stage.ts";
import { credentialsFor, SECRET_KEY } from "../users.ts";

const CALLERS = {
  "a caller without a user": undefined,
  "root with a wrong password": { user: "root", password: "wrong" },
  bob: credentialsFor("bob"),
};

type Caller = keyof typeof CALLERS;

/** Each resolves with the revision of the answer if the member's own users decide about it, and otherwise with undefined. */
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

export async function trespassOnAll(stage: RunStage): Promise<void> {
  const random = stage.run.random("trespasser");
  while (stage.phase === "faults") {
    await trespassOn(stage, random.pick(stage.run.members), random.pick(Object.keys(CALLERS) as Caller[]));
    await stage.run.sleep(random.integer({ from: 200, to: 4000 }));
  }
}

/** Tries every action at once, as one caller. */
export async function trespassOn(stage: RunStage, member: string, caller: Caller): Promise<void> {
  const { run, evidence, counts } = stage;
  const credentials = CALLERS[caller];
  await using client = stage.connect(undefined, { members: [member], credentials, requestTimeoutMs: TIMEOUT_MS });
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const attempts = Object.entries(ACTIONS).map(async ([action, attempt]) => {
    try {
      const revision = await attempt(client, signal);
      // A member that hasn't applied `auth enable` yet may serve older data (docs/security.md). One that joined later may not.
      const isLagging = revision !== undefined && revision <= (evidence.authRevision ?? 0);
      if (!(isLagging && stage.founders.includes(member)))
        evidence.trespasses.push({ caller, action, member, at: run.nowMs });
    } catch (error) {
      if (!(error instanceof RpcError)) throw error;
      if (REFUSALS.includes(error.code)) counts["trespassers refused"]++;
    }
  });
  await Promise.all(attempts);
}
