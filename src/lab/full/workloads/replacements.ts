// Replaces members during faults through the client: adds a member, starts it, promotes it, and removes an initial
// member.
import type { Client, ClusterMember } from "../../../client/index.ts";
import type { RunStage } from "../stage.ts";
import { SECRET_KEY } from "../users.ts";
import { tryUnauthorizedCalls } from "./unauthorized-calls.ts";

const RETRY_MS = 250;
/** Longer than the 1.5 s for which a new member holds calls when the cluster uses the shorter election timeout. */
const CUT_OFF_MS = 2200;
/** Expected errors: an earlier attempt may already have made the change, or the learner may still be catching up. */
const REFUSALS = ["failed-precondition", "not-found"] as const;

/** Performs the planned replacements. Once started, a replacement continues even after the fault phase. */
export async function replaceMembers(stage: RunStage): Promise<void> {
  const { run, plan, counts } = stage;
  const random = run.random("replacements");
  const client = stage.connect("root");
  const removalOrder = random.shuffle(stage.initialMembers);
  for (const [at, joiner] of stage.joiners.entries()) {
    await run.sleep(random.integer({ from: 0, to: plan.faultsMs / 3 }));
    if (stage.phase !== "faults") return;
    const peerUrl = run.cluster.peerUrlOf(joiner);
    const isJoiner = ({ peerUrls }: ClusterMember) => peerUrls.includes(peerUrl);
    // A second voter that hasn't started would leave no majority to list the members.
    const isLearner = random.chance(0.5) || stage.initialMembers.length < 3;
    const id = await changeMembership(stage, client, {
      request: () => client.cluster.add([peerUrl], { isLearner }),
      result: (members) => members.find(isJoiner)?.id,
    });
    run.cluster.join(joiner, id);
    counts["members joined"]++;
    if (stage.phase === "faults" && random.chance(0.35)) await readBeforeCatchUp(stage, joiner);
    if (plan.hasAuth) await tryUnauthorizedCalls(stage, joiner, "a caller without a user");
    await changeMembership(stage, client, {
      request: () => client.cluster.promote(id),
      result: (members) => members.find((member) => member.id === id && !member.isLearner),
    });
    await awaitVote(stage, joiner);
    const oldMember = run.cluster.member(removalOrder[at] ?? "");
    await changeMembership(stage, client, {
      request: () => client.cluster.remove(oldMember.id),
      result: (members) => (members.some((member) => member.id === oldMember.id) ? undefined : members),
    });
    counts["members removed"]++;
    await run.sleep(random.integer({ from: 0, to: 1500 })); // it may still run, and have clients
    run.cluster.retire(oldMember.name);
  }
}

/**
 * Checks that a member that hasn't heard from a leader never serves reads from its empty store, even after its wait
 * times out.
 */
async function readBeforeCatchUp(stage: RunStage, joiner: string): Promise<void> {
  const member = stage.run.cluster.member(joiner);
  const deadline = stage.run.nowMs + RETRY_MS;
  while (member.running === undefined && stage.run.nowMs < deadline) await stage.run.sleep(1);
  if (member.running?.raftTerm !== 0) return;
  stage.run.inflict({ kind: "partition", target: joiner, ms: CUT_OFF_MS });
  await using client = stage.connect(undefined, { members: [joiner], requestTimeoutMs: CUT_OFF_MS - RETRY_MS });
  await stage.expectRejection(
    "a get at a new member",
    client.get(SECRET_KEY, { serializable: true }),
    "member not ready",
  );
}

/**
 * Waits until a new voter can vote. The member list shows it as a voter earlier, but it serves linearizable reads only
 * once it can vote (docs/operate/membership.md).
 */
async function awaitVote(stage: RunStage, joiner: string): Promise<void> {
  await using client = stage.connect("root", { members: [joiner] });
  while ((await stage.tryCall(client.get(SECRET_KEY))) === undefined) await stage.run.sleep(RETRY_MS);
}

interface Change<Result> {
  readonly request: () => Promise<unknown>;
  /** Undefined while the list doesn't show the change. */
  readonly result: (members: readonly ClusterMember[]) => Result | undefined;
}

/** Repeats a request until the list of members shows its effect. */
async function changeMembership<Result>(
  stage: RunStage,
  client: Client,
  { request, result }: Change<Result>,
): Promise<Result> {
  for (;;) {
    const members = await stage.tryCall(client.cluster.members());
    const found = members && result(members);
    if (found !== undefined) return found;
    if (members === undefined || (await stage.tryCall(request(), ...REFUSALS)) === undefined)
      await stage.run.sleep(RETRY_MS);
  }
}
