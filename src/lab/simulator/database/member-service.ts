// The client service of a simulated member. It turns requests into commands and reads, and their outcomes into
// responses.
import { decodeText, encodeText } from "../../../base/index.ts";
import type { MemberCommand, MemberCommandResult } from "../../../db/replica/index.ts";
import type { LogIndex } from "../../../raft/index.ts";
import type { ClientAnswer, ClientRequest, ClientResponse } from "../clients/client-messages.ts";
import type { OperationRequest } from "../faults/decisions.ts";
import { checkReadIsFresh } from "../invariants/client-rules.ts";
import type { Environment } from "../machine/machine.ts";
import type { MemberIncarnation, SimulatedMember } from "./member.ts";
import type { DatabaseObserver } from "./observer.ts";

/**
 * If `clients.connections` is off, a member abandons a write after this fraction of the client's timeout, which leaves
 * time to report a definite failure.
 */
const TIMEOUT_SHARE = 0.8;

export class MemberService {
  /** Set once enabling authentication was requested: from then on commands must name their principal. */
  needsPrincipal = false;
  readonly #world: Environment;
  readonly #observer: DatabaseObserver | undefined;
  /** The client request of each proposal, keyed by `proposalKey`. */
  readonly #requestsByProposal = new Map<string, ClientRequest>();

  constructor(world: Environment, observer: DatabaseObserver | undefined) {
    this.#world = world;
    this.#observer = observer;
  }

  /** Returns the client request that caused a proposal, if any. */
  requestOf(proposal: string): ClientRequest | undefined {
    return this.#requestsByProposal.get(proposal);
  }

  /** Handles a client request at a running member. */
  receive(member: SimulatedMember, message: ClientRequest): void {
    const command = commandOf(message.request);
    member.turn((running) => {
      if (command === undefined) this.#read(member, running, message);
      else this.#write(member, running, { message, command });
    });
  }

  #read(member: SimulatedMember, running: MemberIncarnation, message: ClientRequest): void {
    const id = running.replica.readIndex(member.clock);
    if (id === undefined) {
      this.#answer(member, message, REFUSED);
      return;
    }
    const { reads } = running.waiting;
    if (!reads.has(id) && this.#world.settings.clients.connections === true) {
      member.runAfter(running, member.requestTimeoutMs, () => {
        // After the fault phase, reads never time out, so that the liveness check can detect a stuck read.
        if (!member.isHealed && reads.delete(id)) running.replica.abandonRead(id);
      });
    }
    const minReadIndex = this.#world.invariants.truth.committed.length;
    const serve = (index: LogIndex) => {
      this.#serve(member, running, message);
      // Check the read index itself: the store is usually ahead of it, which would hide an index that is too low.
      checkReadIsFresh({ minReadIndex }, { id: member.id, what: `a read of c${message.client + 1}`, index });
    };
    reads.set(id, [...(reads.get(id) ?? []), serve]);
  }

  /** Gives the command full permissions if authentication may be enabled. Only the test user "ann" is restricted. */
  withPrincipal(command: MemberCommand): MemberCommand {
    return this.needsPrincipal ? { ...command, by: "cluster" } : command;
  }

  #write(
    member: SimulatedMember,
    running: MemberIncarnation,
    { message, command }: { message: ClientRequest; command: MemberCommand },
  ): void {
    const { replica, incarnation } = running;
    const proposed = replica.propose(this.withPrincipal(command), member.clock);
    if ("refused" in proposed) {
      this.#answer(member, message, REFUSED);
      return;
    }
    const { id } = proposed;
    const { proposals } = running.waiting;
    this.#requestsByProposal.set(proposalKey({ member: member.memberId, incarnation, number: id }), message);
    proposals.set(id, (outcome) => {
      if (outcome.type === "indeterminate" || (outcome.type === "applied" && isUnauthenticated(outcome.result))) {
        this.#reportIndeterminate(member, message);
      } else if (outcome.type === "applied" && isRefusedByAlarm(outcome.result)) {
        // The entry had no effect, so a retry is not a duplicate.
        const facts = this.#world.operationTable.get(message.client, message.seq);
        delete facts.committedAt;
        delete facts.result;
        this.#answer(member, message, REFUSED);
      } else this.#answer(member, message, outcome.type === "refused" ? REFUSED : answerTo(outcome.result));
    });
    const { connections, giveUpMs } = this.#world.settings.clients;
    member.runAfter(running, connections === true ? member.requestTimeoutMs : TIMEOUT_SHARE * giveUpMs, () => {
      if (!proposals.delete(id)) return;
      if (replica.abandon(id) === "unknown") {
        this.#reportIndeterminate(member, message);
        return;
      }
      this.#world.coverage.increment("write withdrawn");
      this.#answer(member, message, REFUSED);
    });
  }

  /** Reports an unknown outcome. If `clients.connections` is off, nothing is sent and the client times out. */
  #reportIndeterminate(member: SimulatedMember, message: ClientRequest): void {
    if (this.#world.settings.clients.connections === true) this.#answer(member, message, { type: "indeterminate" });
  }

  /** Serves a read from the current state of the store. */
  #serve(member: SimulatedMember, { replica }: MemberIncarnation, message: ClientRequest): void {
    const { client, seq, request } = message;
    const range = { key: keyOf(request) };
    const found = replica.watchable.store.range(range);
    if (!("kvs" in found)) throw new Error("the store rejected a read at the current revision");
    const [kv] = found.kvs;
    const index = replica.appliedIndex;
    const what = `get(k${request.key}) of c${client + 1}`;
    checkReadIsFresh(this.#world.operationTable.get(client, seq), { id: member.id, what, index });
    this.#observer?.read(member, range, found);
    const value = kv && decodeText(kv.value);
    this.#answer(member, message, { type: "value", value, index, revision: found.revision });
  }

  #answer(member: SimulatedMember, { client, seq, attempt }: ClientRequest, answer: ClientResponse["answer"]): void {
    this.#world.respond(member, { type: "ClientResponse", client, seq, attempt, answer });
  }
}

/**
 * Returns whether an anonymous command was rejected because authentication was enabled after it was proposed. The
 * command is in the log, so its client must not retry it.
 */
function isUnauthenticated(result: MemberCommandResult): boolean {
  return "refused" in result && result.refused === "not-signed-in";
}

function isRefusedByAlarm(result: MemberCommandResult): boolean {
  return "refused" in result && (result.refused === "no-space" || result.refused === "corrupt");
}

/** Formats a proposal's ID as a map key. */
export function proposalKey(id: { member: bigint; incarnation: number; number: number }): string {
  return `${id.member}/${id.incarnation}/${id.number}`;
}

const REFUSED: ClientAnswer = { type: "refused", leader: undefined };

function keyOf({ key }: Pick<OperationRequest, "key">): Uint8Array {
  return encodeText(`k${key}`);
}

/** The command for a write, or undefined for a read. */
function commandOf({ kind, key, value = "", expected = "" }: OperationRequest): MemberCommand | undefined {
  const name = encodeText(`k${key}`);
  const put = { type: "put", request: { key: name, value: encodeText(value) } } as const;
  switch (kind) {
    case "put":
      return put;
    case "delete":
      return { type: "delete-range", request: { key: name } };
    case "create": {
      const isAbsent = { key: name, result: "equal", target: "version", operand: 0 } as const;
      return { type: "txn", request: { compare: [isAbsent], success: [put], failure: [] } };
    }
    case "cas": {
      const isExpected = { key: name, result: "equal", target: "value", operand: encodeText(expected) } as const;
      return { type: "txn", request: { compare: [isExpected], success: [put], failure: [] } };
    }
    default:
      return undefined;
  }
}

function answerTo(result: MemberCommandResult): ClientAnswer {
  if ("refused" in result) throw new Error(`a client's write was unexpectedly rejected: ${result.refused}`);
  switch (result.type) {
    case "put":
      return { type: "written", result: "ok", revision: result.revision };
    case "delete-range":
      return { type: "written", result: result.deleted === 0 ? "refused" : "ok", revision: result.revision };
    case "txn":
      return { type: "written", result: result.succeeded ? "swapped" : "refused", revision: result.revision };
    default:
      throw new Error(`unexpected result type for a client's write: ${result.type}`);
  }
}
