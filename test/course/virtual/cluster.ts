// A cluster of course replicas in which the test advances time, and delivers or drops each message.
import assert from "node:assert/strict";
import { MemoryDisk } from "../../../src/course/distribution/index.ts";
import { type JsonObject, parseDatagram, replicaIds } from "../../../src/course/protocol.ts";
import { CourseReplica } from "../../../src/course/replica/course-replica.ts";
import type { Outgoing } from "../../../src/course/replica/peer-messages.ts";
import { courseSettings, type ReplicaSettings } from "../../../src/course/replica/settings.ts";

/** The maximum UDP payload size. */
const datagramBytesMax = 65_507;

/** A response to a client, with its time and sender. */
export interface Answer {
  readonly at: number;
  readonly by: string;
  readonly client: string;
  readonly type: string;
  readonly MID: string;
  readonly leader: string;
  readonly value?: string;
}

/** A test cluster that records peer messages and client responses. Delivery is instant unless a message is held. */
export class Cluster {
  readonly ids: readonly string[];
  readonly answers: Answer[] = [];
  /** Every message between replicas, lost ones too, in order. */
  readonly sent: Outgoing[] = [];
  now = 0;
  /** Selects the peer messages to drop. */
  isLost: (message: Outgoing) => boolean = () => false;
  /** Selects the peer messages to hold until `release` is called. */
  isHeld: (message: Outgoing) => boolean = () => false;
  readonly #replicas = new Map<string, CourseReplica>();
  readonly #paused = new Map<string, JsonObject[]>();
  readonly #disks = new Map<string, MemoryDisk>();
  readonly #settings: ReplicaSettings;
  /** In-flight messages, in delivery order. */
  readonly #underway: (() => void)[] = [];
  #held: Outgoing[] = [];
  #isDelivering = false;

  /** Starts all replicas except those in `late`, which the test must start itself. */
  constructor({
    size = 5,
    settings = courseSettings,
    late = [],
  }: { size?: number; settings?: ReplicaSettings; late?: readonly string[] } = {}) {
    this.ids = replicaIds(size);
    this.#settings = settings;
    for (const id of this.ids) if (!late.includes(id)) this.start(id);
  }

  /** Starts a stopped replica from its persisted state. */
  start(id: string): void {
    const { now } = this;
    const others = this.ids.filter((other) => other !== id);
    const disk = this.#disks.get(id) ?? new MemoryDisk();
    this.#disks.set(id, disk);
    const replica = new CourseReplica({
      id,
      others,
      seed: "1",
      now,
      settings: this.#settings,
      ...disk.replicaOptions(),
    });
    this.#replicas.set(id, replica);
    replica.start(now);
    this.#flush(id);
  }

  kill(id: string): void {
    this.#replicas.delete(id);
  }

  /** Kills a replica, and starts it again without its persisted state. */
  restartBlank(id: string): void {
    this.#disks.delete(id);
    this.start(id);
  }

  /** Stops a replica's ticks, and queues its incoming messages until `resume` is called. */
  pause(id: string): void {
    this.#paused.set(id, []);
  }

  resume(id: string): void {
    const backlog = this.#paused.get(id) ?? [];
    this.#paused.delete(id);
    for (const datagram of backlog) this.receive(id, datagram);
  }

  replica(id: string): CourseReplica {
    const replica = this.#replicas.get(id);
    assert.ok(replica !== undefined, `replica ${id} is not running`);
    return replica;
  }

  /** Advances virtual time by `ms`. */
  run(ms: number): void {
    const until = this.now + ms;
    while (this.now < until) {
      this.now += courseSettings.raft.tickMs;
      for (const id of [...this.#replicas.keys()].filter((living) => !this.#paused.has(living))) {
        this.#replicas.get(id)?.tick(this.now);
        this.#flush(id);
      }
    }
  }

  /** Advances time until `condition` holds; fails if it does not within `ms`. */
  runUntil(condition: () => boolean, ms = 10_000): void {
    const until = this.now + ms;
    while (!condition()) {
      assert.ok(this.now < until, "timed out waiting for the condition");
      this.run(courseSettings.raft.tickMs);
    }
  }

  /** Returns the live leader with the highest term, or "" if there is none. */
  leader(): string {
    const leaders = [...this.#replicas.values()].map(({ raft }) => raft).filter(({ role }) => role === "leader");
    return leaders.sort((a, b) => b.term - a.term)[0]?.leader ?? "";
  }

  /** Sends a client put, and returns its MID. */
  put(
    to: string,
    {
      key,
      value,
      MID = `PUT${key}${value}`,
      leader = to,
    }: { key: string; value: string; MID?: string; leader?: string },
  ): string {
    this.receive(to, { src: "0015", dst: to, leader, type: "put", MID, key, value });
    return MID;
  }

  /** Sends a client get, and returns its MID. */
  get(to: string, { key, MID, leader = to }: { key: string; MID: string; leader?: string }): string {
    this.receive(to, { src: "0016", dst: to, leader, type: "get", MID, key });
    return MID;
  }

  /** Delivers a datagram to a replica, or queues it if the replica is paused. */
  receive(to: string, datagram: JsonObject): void {
    const backlog = this.#paused.get(to);
    if (backlog !== undefined) {
      backlog.push(datagram);
      return;
    }
    this.#replicas.get(to)?.receive(datagram, this.now);
    this.#flush(to);
  }

  /** Delivers the held messages that match `which`, in order. */
  release(which: (message: Outgoing) => boolean = () => true): void {
    const released = this.#held.filter(which);
    this.#held = this.#held.filter((message) => !released.includes(message));
    for (const message of released) this.receive(message.dst, message);
  }

  /** Returns all responses to a MID as "type" or "type value" or "redirect leader". */
  answersTo(MID: string): string[] {
    const words = ({ type, value, leader }: Answer) => [
      type,
      ...(type === "redirect" ? [leader] : value === undefined ? [] : [value]),
    ];
    return this.answers.filter((answer) => answer.MID === MID).map((answer) => words(answer).join(" "));
  }

  #flush(from: string): void {
    for (const message of this.#replicas.get(from)?.takeMessages() ?? []) this.#route(from, message);
    if (this.#isDelivering) return;
    this.#isDelivering = true;
    for (let next = this.#underway.shift(); next !== undefined; next = this.#underway.shift()) next();
    this.#isDelivering = false;
  }

  /** Routes a message, and asserts that it conforms to the course's protocol. */
  #route(from: string, message: Outgoing): void {
    const text = JSON.stringify(message);
    assert.ok(Buffer.byteLength(text) <= datagramBytesMax, `a datagram of ${Buffer.byteLength(text)} bytes`);
    const parsed = parseDatagram(text, { from, replicas: this.ids.length });
    if (parsed.kind === "answer") {
      const { dst: client, type, MID, leader, value } = parsed.message;
      assert.notEqual(`${type} ${leader}`, "redirect FFFF", "a redirect must name a leader");
      this.answers.push({ at: this.now, by: from, client, type, MID, leader, ...(value !== undefined && { value }) });
    } else if (parsed.kind === "peer") {
      this.sent.push(message);
      if (this.isHeld(message)) this.#held.push(message);
      else if (!this.isLost(message)) this.#underway.push(() => this.receive(message.dst, parsed.message));
    } else {
      assert.equal(parsed.kind, "hello", text);
    }
  }
}
