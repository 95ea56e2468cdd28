// Generates the client load of the safety phase: which client sends which operation to which replica.
//
// An operation without a response tests little, so clients behave like real clients. They use current members, prefer
// the member that last responded, and stop sending writes to a member that hangs. Some requests still go to any replica
// that considers itself the leader, even if it is isolated.
import type { Prng } from "../../../base/index.ts";
import type { SimulatedClient } from "../clients/client.ts";
import type { SimulatedMachine } from "../machine/machine.ts";
import { electionMs } from "../settings.ts";
import type { ChaosPorts } from "../system.ts";
import type { World } from "../world.ts";
import type { OperationRequest } from "./decisions.ts";

/** A replica hangs if a write has waited there for this many election timeouts. */
const HANGS_AFTER = 0.5;
/** The number of operations to start at once when catching up after an outage. */
const CATCH_UP_BATCH = 3;
/** The ordinary load leaves this many clients idle, for faults that need a request at a certain moment. */
const RESERVED_CLIENTS = 2;

export class Load {
  readonly #world: World;
  readonly #prng: Prng;
  readonly #perform: ChaosPorts["perform"];
  #valueCount = 0;
  /** The number of completed operations at the previous call of `startOperations`. */
  #answered = 0;

  constructor(world: World, ports: ChaosPorts) {
    this.#world = world;
    this.#prng = ports.prng;
    this.#perform = ports.perform;
  }

  /** Starts an operation, or several if the run is behind its target of completed operations and the cluster is up. */
  startOperations(): void {
    const { answered, queue, settings } = this.#world;
    const isBehind = answered < (settings.operationsMin * queue.now) / settings.safetyMs;
    const count = isBehind && answered > this.#answered ? CATCH_UP_BATCH : 1;
    this.#answered = answered;
    for (let started = 0; started < count; started++) this.startOperationAt(undefined, settings.clients.reads);
  }

  /**
   * Makes an idle client start an operation at `replica`, or at a random replica if that is undefined. `reads` is the
   * probability of a read.
   */
  startOperationAt(replica: SimulatedMachine | undefined, reads: number): void {
    const idle = this.#world.clients.filter(({ isIdle }) => isIdle);
    if (idle.length <= (replica === undefined ? RESERVED_CLIENTS : 0)) return;
    const client = this.#prng.pick(idle);
    const target = replica ?? this.#pickTarget(client);
    const key = this.#hotKey();
    const isRead = this.#prng.chance(reads);
    if (!isRead && this.#hangs(target)) return;
    const request = isRead ? ({ kind: "get", key } as const) : this.#randomWrite(key, client.lastSeen.get(key));
    this.#perform({ type: "operation", client: client.name, node: target.id, request });
  }

  #pickTarget({ answeredBy }: SimulatedClient): SimulatedMachine {
    const { machines, currentMembers, settings } = this.#world;
    const leaders = machines.filter(({ running }) => running?.node.role === "leader");
    // In the system `core`, followers reject writes. In the database, they forward them.
    const leaderShare = settings.database === undefined ? 0.8 : 0.4;
    if (leaders.length > 0 && this.#prng.chance(leaderShare)) return this.#prng.pick(leaders);
    const last = currentMembers.find(({ number }) => number === answeredBy);
    return last !== undefined && this.#prng.chance(0.6) ? last : this.#prng.pick(currentMembers);
  }

  #hangs({ number }: SimulatedMachine): boolean {
    const { clients, queue, settings } = this.#world;
    const since = queue.now - HANGS_AFTER * electionMs(settings);
    return clients.some((client) => client.isWritingAt(number, since));
  }

  #randomWrite(key: number, seen: string | undefined): OperationRequest {
    const value = `${++this.#valueCount}`;
    const isCore = this.#world.settings.database === undefined;
    const kind = this.#prng.pick<OperationRequest["kind"]>(
      isCore ? ["put", "append", "cas"] : ["put", "put", "cas", "create", "delete"],
    );
    if (kind === "delete") return { kind, key };
    if (kind === "append") return { kind, key, value: `,${value}` };
    if (kind !== "cas") return { kind, key, value };
    return seen === undefined ? { kind: "put", key, value } : { kind, key, value, expected: seen };
  }

  #hotKey(): number {
    const { keys, operationsPerKey } = this.#world.settings.clients;
    const generation = Math.floor(this.#world.operations / (keys * operationsPerKey));
    return generation * keys + this.#prng.integer({ from: 0, to: keys - 1 });
  }
}
