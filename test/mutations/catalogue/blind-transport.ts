// Injected bugs in the peer transport.
// A language model wrote them from the product's code, without reading the simulator or this catalogue.
import type { PlantedBug } from "../planted-bug.ts";

const BUGS: readonly Pick<PlantedBug, "name" | "kind" | "does" | "patches">[] = [
  {
    name: "old-connection-unregisters-new",
    kind: "L",
    does: "the close of a replaced connection unregisters its successor and its return path",
    patches: [
      {
        file: "src/db/adapters/peers/incoming-connections.ts",
        find: "if (this.newest.get(place) !== connection) return;",
        replace: "if (!this.newest.has(place)) return;",
      },
    ],
  },
  {
    name: "pong-repeated-on-wrong-lane",
    kind: "L",
    does: "pongs are repeated on the urgent lane instead of the bulk lane",
    patches: [
      {
        file: "src/db/adapters/peers/incoming-connection.ts",
        find: 'this.hello?.lane === "bulk"',
        replace: 'this.hello?.lane === "urgent"',
      },
    ],
  },
  {
    name: "own-answer-counts-in-lookup",
    kind: "L",
    does: "a member that looks up an unknown caller mistakes its own response for a peer's",
    patches: [
      {
        file: "src/db/adapters/peers/known-members.ts",
        find: "informed.some(({ memberId }) => memberId !== this.#options.memberId())",
        replace: "ofCluster.length > 0",
      },
    ],
  },
  {
    name: "damaged-frame-delivered",
    kind: "S",
    does: "a frame with a wrong checksum is delivered before the connection closes",
    patches: [
      {
        file: "src/db/adapters/peers/frames.ts",
        find: 'if (crc !== view.getUint32(at + 4, true)) return this.fail("the checksum of a frame is wrong", at);\n      bodies.push(body);',
        replace:
          'bodies.push(body);\n      if (crc !== view.getUint32(at + 4, true)) return this.fail("the checksum of a frame is wrong", at);',
      },
    ],
  },
  {
    name: "reached-address-kept-from-first-time",
    kind: "L",
    does: "a lane remembers only the peer's first address, so refused connections at a later one go unreported",
    patches: [
      {
        file: "src/db/adapters/peers/outgoing-lane.ts",
        find: "this.reached = this.called;",
        replace: "this.reached ??= this.called;",
      },
    ],
  },
  {
    name: "heartbeats-behind-entries",
    kind: "L",
    does: "heartbeats take the bulk lane whenever it has a connection",
    patches: [
      {
        file: "src/db/adapters/peers/tcp-transport.ts",
        find: "message.mayOvertake === true || bulk.isDown",
        replace: "bulk.isDown",
      },
    ],
  },
  {
    name: "challenge-echoes-caller",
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
    name: "backoff-without-ceiling",
    kind: "L",
    does: "the reconnect backoff doubles without limit",
    patches: [
      {
        file: "src/db/adapters/peers/outgoing-lane.ts",
        find: "Math.min(this.backoffMs * 2, BACKOFF_MS_MAX)",
        replace: "Math.max(this.backoffMs * 2, BACKOFF_MS_MAX)",
      },
    ],
  },
  {
    name: "damaged-bulk-stream-stays-open",
    kind: "L",
    does: "a bulk connection with an invalid frame keeps getting pongs instead of being closed",
    patches: [
      {
        file: "src/db/adapters/peers/incoming-connection.ts",
        find: "if (this.reader.wrong !== undefined) this.disconnect(",
        replace: 'if (this.reader.wrong !== undefined && this.hello?.lane !== "bulk") this.disconnect(',
      },
    ],
  },
  {
    name: "writes-count-as-life",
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
    kind: "L",
    does: "a lane still reports its peer as active after the connection is lost",
    patches: [{ file: "src/db/adapters/peers/outgoing-lane.ts", find: "this._readySince = undefined;", replace: "" }],
  },
  {
    name: "unknown-caller-never-looked-up-again",
    kind: "L",
    does: "an id that one lookup did not find is not looked up again",
    patches: [
      {
        file: "src/db/adapters/peers/known-members.ts",
        find: "void this.#lookUp(from);",
        replace: "if (from !== this.#unknownId) void this.#lookUp(from);",
      },
    ],
  },
  {
    name: "vote-request-carries-wrong-log-term",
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
  {
    name: "incoming-call-disarms-death-watch",
    kind: "L",
    does: "an incoming connection makes the crash detector forget that the peer was reachable",
    patches: [
      {
        file: "src/db/adapters/peers/death-watch.ts",
        find: 'if (this.call !== "reached") this.call = "none";',
        replace: 'this.call = "none";',
      },
    ],
  },
  {
    name: "split-header-is-dropped",
    kind: "L",
    does: "the frame reader discards the rest of a chunk that is shorter than a header",
    patches: [
      {
        file: "src/db/adapters/peers/frames.ts",
        find: "if (bytes.length - at < FRAME_OVERHEAD_BYTES) return at;",
        replace: "if (bytes.length - at < FRAME_OVERHEAD_BYTES) return bytes.length;",
      },
    ],
  },
  {
    name: "successor-hides-removal",
    kind: "L",
    does: "a member contacted under its predecessor's ID does not tell a removed caller that it was removed",
    patches: [
      {
        file: "src/db/adapters/peers/hello.ts",
        find: "const refusal = own.refuses(hello.from);",
        replace: "const refusal = undefined;",
      },
    ],
  },
  {
    name: "any-challenge-proves-responder",
    kind: "S",
    does: "the connecting member accepts any proof of the peer secret without verifying it",
    patches: [
      {
        file: "src/db/adapters/peers/proofs.ts",
        find: 'this.#secret.accepts(proofs, { role: "called", parts });',
        replace: "proofs.length > 0;",
      },
    ],
  },
  {
    name: "announcements-ignored-while-starting",
    kind: "S",
    does: "announcements are passed on only once the member has started, when it no longer needs them",
    patches: [
      {
        file: "src/server/peers/peers.ts",
        find: "self.phase.newcomer.announced(announcement)",
        replace: "self.listener && self.phase.newcomer.announced(announcement)",
      },
    ],
  },
];

export const blindTransportBugs: readonly PlantedBug[] = BUGS.map((bug, at) => ({
  ...bug,
  system: "join",
  number: 600 + at,
  ceiling: 300,
}));
