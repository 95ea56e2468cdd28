// Injected bugs in the peer transport.
// A language model wrote them from the product's code, without reading the simulator or this catalogue.
import type { PlantedBug } from "../planted-bug.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "number" | "kind" | "does" | "patches">[] = [
  {
    name: "challenge-echoes-caller",
    number: 606,
    kind: "S",
    does: "the challenge reuses the random bytes of the caller, so a recorded handshake is valid again",
    patches: [
      {
        file: "src/db/adapters/peers/proofs.ts",
        find: "const random = randomNonce(runtime);",
        replace: "const random = opening.random;",
      },
    ],
  },
  {
    name: "restarting-member-reports-blank",
    number: 607,
    kind: "D",
    does: "a restarting initial member reports that it is empty while it is still reading its files",
    patches: [
      {
        file: "src/server/peers/member-report.ts",
        find: "return phase.isBlank ? {",
        replace: "return members.length > 0 ? {",
      },
    ],
  },
  {
    name: "introduced-members-get-no-lanes",
    number: 608,
    kind: "L",
    does: "members known only from peers' member lists can connect, but never receive responses",
    patches: [
      {
        file: "src/server/peers/peers.ts",
        find: "[...this.#known.introduced, ...membersOf(this.#self)]",
        replace: "membersOf(this.#self)",
      },
    ],
  },
  {
    name: "writes-count-as-life",
    number: 611,
    kind: "L",
    does: "sending messages resets the count of unanswered pings",
    patches: [
      {
        file: "src/db/adapters/peers/outgoing-lane.ts",
        find: "this.queue.writeTo(socket);",
        replace: "this.queue.writeTo(socket);\n    this.silentPings = 0;",
      },
    ],
  },
  {
    name: "lost-peer-stays-active",
    number: 612,
    kind: "L",
    does: "a lane still reports its peer as active after the connection is lost",
    patches: [{ file: "src/db/adapters/peers/outgoing-lane.ts", find: "this._readySince = undefined;", replace: "" }],
  },
  {
    name: "vote-request-carries-wrong-log-term",
    number: 614,
    kind: "S",
    does: "RequestVote is encoded with the candidate's current term as lastLogTerm",
    patches: [
      {
        file: "src/db/adapters/peers/raft-codec.ts",
        find: "message.lastLogTerm);\n      return writer.boolean(message.leadershipTransfer);",
        replace: "message.term);\n      return writer.boolean(message.leadershipTransfer);",
      },
    ],
  },
];

export const blindTransportBugs: readonly PlantedBug[] = BUGS.map((bug) => ({ ...bug, system: "join", ceiling: 300 }));
