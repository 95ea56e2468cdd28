// Requests that are sent one at a time, after all other work has stopped. Under load, a request that a member has
// forgotten is often served by accident, when a later request or write wakes the member.
import type { RunStage } from "../stage.ts";
import { type Actor, userPrefix } from "./actor.ts";
import { renewOnStreamOnce } from "./keep-alive-streams.ts";
import { shareStreamOnce } from "./watch-streams.ts";
import { runWatcher } from "./watches.ts";

const RETRY_MS = 100;

/** Each function resolves when all its requests have a response. The lease is last, because its expiry is a write. */
export const QUIET_REQUESTS: Readonly<Record<string, (actor: Actor) => Promise<void>>> = {
  "a watch from a past revision": watchLastEvent,
  "the requests on a watch stream": (actor) => checkStream(actor, shareStreamOnce),
  "a lease and its renewals": (actor) => checkStream(actor, renewOnStreamOnce),
};

/** Returns an actor with the permissions of the first app, and a client for one random member. */
export function quietActor(stage: RunStage, requestTimeoutMs: number): Actor | undefined {
  const [app] = stage.plan.apps;
  const random = stage.run.random("quiet requests");
  const members = [random.pick(stage.run.members)];
  return app && { stage, app, random, name: "quiet", client: stage.connect(app.user, { members, requestTimeoutMs }) };
}

/** Opens streams until one has passed its final check. A stream may end early, because its token has expired. */
async function checkStream(actor: Actor, useStream: (actor: Actor) => Promise<void>): Promise<void> {
  const { awaitedResponses, run } = actor.stage;
  awaitedResponses.set(actor.name, "a stream that stays open");
  for (await useStream(actor); awaitedResponses.has(actor.name); await useStream(actor)) await run.sleep(RETRY_MS);
}

async function watchLastEvent(actor: Actor): Promise<void> {
  const key = userPrefix(actor);
  const startRevision = actor.stage.evidence.log.findLast((event) => event.key.startsWith(key))?.revision;
  if (startRevision === undefined) return;
  await runWatcher(actor, { query: { key, prefix: true }, startRevision, isDone: () => true });
}
