// An in-memory version of primary.ts, for runs in virtual time. The replica with the lowest ID serves all keys and
// copies puts to the others, which redirect clients to it.
import type { VirtualReplica, VirtualReplicaFactory } from "../../../src/course/runner/index.ts";

/** A client request or a peer message. */
export type Received = Parameters<VirtualReplica["receive"]>[0];

/** The base class of the faulty in-memory replicas. */
export class MemoryPrimary implements VirtualReplica {
  readonly id: string;
  readonly primary: string;
  /** The `leader` field of outgoing messages. */
  leader: string;
  protected readonly store = new Map<string, string>();
  #outbox: object[] = [];

  constructor({ id, others }: Parameters<VirtualReplicaFactory>[0]) {
    this.id = id;
    this.primary = [id, ...others].toSorted()[0] ?? id;
    this.leader = this.primary;
  }

  get isPrimary(): boolean {
    return this.id === this.primary;
  }

  start(): void {
    this.send("FFFF", "hello");
  }

  tick(_now: number): void {}

  receive(message: Received, _now: number): void {
    if (message.type !== "get" && message.type !== "put") return;
    if (!this.isPrimary) this.answer(message, "redirect");
    else if (message.type === "get") this.get(message);
    else this.put(message);
  }

  get(request: Received): void {
    this.answer(request, "ok", { value: this.store.get(String(request["key"])) ?? "" });
  }

  put(request: Received): void {
    this.store.set(String(request["key"]), String(request["value"]));
    this.send("FFFF", "copy", { key: request["key"], value: request["value"] });
    this.answer(request, "ok");
  }

  answer({ src, MID }: Received, type: string, fields: object = {}): void {
    this.send(String(src), type, { MID, ...fields });
  }

  send(dst: string, type: string, fields: object = {}): void {
    this.#outbox.push({ src: this.id, dst, leader: this.leader, type, ...fields });
  }

  takeMessages(): readonly object[] {
    const messages = this.#outbox;
    this.#outbox = [];
    return messages;
  }
}
