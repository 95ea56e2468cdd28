// A RaftNode that reports every input and every Ready, so that the invariants can be checked whatever drives it.
import { type LogIndex, type Message, RaftNode, type Ready, type Snapshot } from "../../../raft/index.ts";
import type { NodeInput } from "./watched-replica.ts";

/** Each method is called right after its event, unless it says otherwise. */
export interface NodeListener {
  onInput(input: NodeInput): void;
  /** Called after a proposal. `index` is its log index, or undefined if it was rejected. */
  proposed?(command: Uint8Array, index: LogIndex | undefined): void;
  /** Called before any effect of the Ready is performed. */
  onReady(ready: Ready): void;
  /** Called when a snapshot has been built, before it is saved. */
  snapshotTaken?(snapshot: Snapshot): void;
  /** Called before the entries up to `lastDiscarded` are dropped from memory. */
  discardingLog?(lastDiscarded: LogIndex): void;
  /** Called after a snapshot at `index`. `forgotTo` is the last discarded log index, or 0 if none was discarded. */
  compacted(index: LogIndex, log: { readonly forgotTo: LogIndex }): void;
}

export class WatchedNode extends RaftNode {
  readonly #listener: NodeListener;

  constructor(listener: NodeListener, ...node: ConstructorParameters<typeof RaftNode>) {
    super(...node);
    this.#listener = listener;
  }

  override tick(now: number): void {
    super.tick(now);
    this.#listener.onInput({ type: "tick" });
  }

  override step(message: Message, now: number): void {
    super.step(message, now);
    this.#listener.onInput({ type: "message", message });
  }

  override campaign(now: number): void {
    super.campaign(now);
    this.#listener.onInput({ type: "campaign" });
  }

  override peerDied(id: string, now: number): void {
    super.peerDied(id, now);
    this.#listener.onInput({ type: "death" });
  }

  override propose(...args: Parameters<RaftNode["propose"]>): ReturnType<RaftNode["propose"]> {
    const result = super.propose(...args);
    this.#listener.onInput({ type: "propose" });
    this.#listener.proposed?.(args[0], result.accepted ? result.index : undefined);
    return result;
  }

  override proposeMembership(
    ...args: Parameters<RaftNode["proposeMembership"]>
  ): ReturnType<RaftNode["proposeMembership"]> {
    const result = super.proposeMembership(...args);
    this.#listener.onInput({ type: "membership" });
    return result;
  }

  override readIndex(...args: Parameters<RaftNode["readIndex"]>): ReturnType<RaftNode["readIndex"]> {
    const result = super.readIndex(...args);
    this.#listener.onInput({ type: "read" });
    return result;
  }

  override transferLeadership(
    ...args: Parameters<RaftNode["transferLeadership"]>
  ): ReturnType<RaftNode["transferLeadership"]> {
    const result = super.transferLeadership(...args);
    this.#listener.onInput({ type: "transfer" });
    return result;
  }

  override stepDown(now: number): void {
    super.stepDown(now);
    this.#listener.onInput({ type: "transfer" });
  }

  override learnerRestarted(id: string, now: number): void {
    super.learnerRestarted(id, now);
    this.#listener.onInput({ type: "learner-restarted", id });
  }

  override ready(): Ready {
    const ready = super.ready();
    this.#listener.onReady(ready);
    return ready;
  }

  override advance(ready: Ready): void {
    super.advance(ready);
    this.#listener.onInput({ type: "advance" });
  }

  override snapshotAt(options: Parameters<RaftNode["snapshotAt"]>[0]): Snapshot {
    const snapshot = super.snapshotAt(options);
    this.#listener.snapshotTaken?.(snapshot);
    return snapshot;
  }

  override compact(options: Parameters<RaftNode["compact"]>[0]): void {
    const { firstIndex } = this;
    this.#listener.discardingLog?.(options.index - (options.keepEntries ?? 0));
    super.compact(options);
    this.#listener.compacted(options.index, { forgotTo: this.firstIndex > firstIndex ? this.firstIndex - 1 : 0 });
  }
}
