// Handles client requests at the replicas of the system `core`. Writes go through the log, reads wait for their read
// index, and the state machine provides the results.
import type { Entry, ReadState, Term } from "../../../raft/index.ts";
import type { ClientAnswer, ClientRequest } from "../clients/client-messages.ts";
import type { Environment } from "../machine/machine.ts";
import { encodeCommand, isWriteKind } from "./command.ts";
import type { CoreMachine, CoreProcess } from "./core-process.ts";
import type { WriteResult } from "./key-value-store.ts";

/** The pending requests of one process. */
class PendingRequests {
  /** The pending writes by log index, each with the term in which it was proposed. */
  readonly writes = new Map<number, { readonly term: Term; readonly request: ClientRequest }>();
  readonly reads = new Map<string, ClientRequest>();
}

export class CoreService {
  readonly #world: Environment;
  readonly #waiting = new WeakMap<CoreProcess, PendingRequests>();

  constructor(world: Environment) {
    this.#world = world;
  }

  /** Handles a request at a running replica. */
  receive(replica: CoreMachine, message: ClientRequest): void {
    if (message.request.kind === "get") this.#read(replica, message);
    else this.#write(replica, message);
  }

  /** Responds to the write that waits for an applied entry, if there is one. */
  applied(replica: CoreMachine, running: CoreProcess, entry: Entry, result: WriteResult | undefined): void {
    const { writes } = this.#pendingRequestsOf(running);
    if (writes.size === 0) return;
    const waiting = writes.get(entry.index);
    if (waiting === undefined) return;
    writes.delete(entry.index);
    const { request, term } = waiting;
    // Another leader's entry has replaced the proposal, which therefore can never commit.
    if (entry.term !== term || result === undefined) this.#refuse(replica, request);
    else this.#answer(replica, request, { type: "written", result });
  }

  /** Serves a read whose read index has been applied, and returns its request. */
  readable(replica: CoreMachine, running: CoreProcess, { context }: ReadState): ClientRequest | undefined {
    const { reads } = this.#pendingRequestsOf(running);
    const request = reads.get(context);
    if (request === undefined) return undefined;
    reads.delete(context);
    const value = running.store.get(request.request.key);
    this.#answer(replica, request, { type: "value", value, index: running.appliedIndex });
    return request;
  }

  #read(replica: CoreMachine, message: ClientRequest): void {
    const { coverage } = this.#world;
    replica.turn((running) => {
      const { node } = running;
      const context = `${message.client}/${message.seq}/${message.attempt}`;
      const howAtLeader = node.lease ? "by lease" : "by round";
      const how = node.role === "leader" ? howAtLeader : "forwarded by followers";
      const result = node.readIndex(context, replica.clock);
      if (result.accepted) {
        coverage.increment(`reads ${how}`);
        this.#pendingRequestsOf(running).reads.set(context, message);
      } else {
        coverage.increment("reads refused");
        this.#refuse(replica, message, result.leader);
      }
    });
  }

  #write(replica: CoreMachine, message: ClientRequest): void {
    const { client, seq } = message;
    const { kind, key, value = "", expected = "" } = message.request;
    if (!isWriteKind(kind)) return;
    replica.turn((running) => {
      const command = encodeCommand({ client, seq, kind, key, value, expected });
      const result = running.node.propose(command, replica.clock);
      if (result.accepted) {
        this.#pendingRequestsOf(running).writes.set(result.index, { term: result.term, request: message });
      } else {
        if (result.reason === "too-many-uncommitted") this.#world.coverage.increment("writes refused by limits");
        this.#refuse(replica, message, result.leader);
      }
    });
  }

  #refuse(replica: CoreMachine, message: ClientRequest, leader?: string): void {
    this.#answer(replica, message, { type: "refused", leader });
  }

  #answer(replica: CoreMachine, { client, seq, attempt }: ClientRequest, answer: ClientAnswer): void {
    this.#world.respond(replica, { type: "ClientResponse", client, seq, attempt, answer });
  }

  #pendingRequestsOf(running: CoreProcess): PendingRequests {
    const known = this.#waiting.get(running);
    if (known !== undefined) return known;
    const waiting = new PendingRequests();
    this.#waiting.set(running, waiting);
    return waiting;
  }
}
