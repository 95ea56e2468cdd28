// Injected bugs in which a healthy member leaves a request on an open stream unanswered. Everything that the member
// does send is correct.
import type { PlantedBug } from "../planted-bug.ts";

const SESSION = "src/db/api/services/watch/watch-session.ts";
const WATCHABLE = "src/db/mvcc/watch/watchable-store.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "does" | "patches" | "seed">[] = [
  {
    name: "progress-ignored-after-cancellation",
    does: "a stream no longer responds to progress requests once it has cancelled a watcher",
    patches: [
      {
        file: SESSION,
        find: "    this.stream.progress();",
        replace: "    if (this.storeIds.size >= this.nextId) this.stream.progress();",
      },
    ],
  },
  {
    name: "cancellation-not-confirmed",
    does: "a member cancels a watcher without a response",
    patches: [
      {
        file: SESSION,
        find: "this.options.responses.send({ header: headerOf(this.member), watchId, canceled: true });",
        replace: "",
      },
    ],
  },
  {
    name: "renewal-of-missing-lease-ignored",
    does: "a member does not respond to the renewal of a lease that does not exist",
    patches: [
      {
        file: "src/db/api/services/lease-service.ts",
        find: "responses.send({ header, ID, TTL: BigInt(ttlSeconds) });",
        replace: "if (ttlSeconds > 0) responses.send({ header, ID, TTL: BigInt(ttlSeconds) });",
      },
    ],
  },
  {
    name: "past-events-wait-for-write",
    seed: 3,
    does: "a watcher that starts at a past revision receives its events only after the next write",
    patches: [
      {
        file: WATCHABLE,
        find: "this.unsynced.add(watcher);\n      this.checkUnsynced();",
        replace: "this.unsynced.add(watcher);",
      },
      {
        file: WATCHABLE,
        find: "const { events } = applied;",
        replace: "const { events } = applied;\n    this.checkUnsynced();",
      },
    ],
  },
];

export const streamBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "full",
  kind: "L",
  number: 360 + at,
  ceiling: 500,
}));
