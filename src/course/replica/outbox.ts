// Builds every datagram that a replica sends, and keeps it until main.ts writes it to the socket.
import type { Entry, Message, RaftNode } from "../../raft/index.ts";
import { type AnswerDatagram, BROADCAST, type CourseAddress, NO_LEADER, type RequestDatagram } from "../protocol.ts";
import type { Answers } from "./answers.ts";
import { encodePeerMessage, type Outgoing } from "./peer-messages.ts";
import type { Peers } from "./peers.ts";

/** The datagrams to send, in order. As the course's protocol requires, each one names the presumed leader. */
export class Outbox {
  readonly #id: CourseAddress;
  readonly #node: Pick<RaftNode, "term" | "leader">;
  readonly #answers: Pick<Answers, "answered">;
  readonly #peers: Pick<Peers, "startTimes">;
  readonly #log: (event: string) => void;

  #datagrams: Outgoing[] = [];

  constructor(parts: {
    id: CourseAddress;
    node: RaftNode;
    answers: Answers;
    peers: Peers;
    log: (event: string) => void;
  }) {
    this.#id = parts.id;
    this.#node = parts.node;
    this.#answers = parts.answers;
    this.#peers = parts.peers;
    this.#log = parts.log;
  }

  get isEmpty(): boolean {
    return this.#datagrams.length === 0;
  }

  /** Removes and returns all datagrams. */
  take(): Outgoing[] {
    const datagrams = this.#datagrams;
    this.#datagrams = [];
    return datagrams;
  }

  hello(): void {
    this.#datagrams.push({ src: this.#id, leader: this.#leader, dst: BROADCAST, type: "hello" });
  }

  respond(client: CourseAddress, response: Pick<AnswerDatagram, "type" | "MID" | "value">): void {
    this.#datagrams.push({ src: this.#id, leader: this.#leader, dst: client, ...response });
    this.#log(`${response.type} ${response.MID} to ${client}`);
  }

  /** Tells a client to retry its request at `leader`. */
  redirect({ src: client, MID }: RequestDatagram, leader: CourseAddress): void {
    this.#datagrams.push({ src: this.#id, leader, dst: client, type: "redirect", MID });
    this.#log(`redirect ${MID} of ${client} to ${leader}`);
  }

  /** Sends Raft's messages. Each one also carries the record of answered commands. */
  sendRaft(messages: readonly Message[], now: number): void {
    for (const message of messages) this.#sendPeer(message.to, message, now);
  }

  /** Sends only the record of answered commands. */
  sendNotice(to: CourseAddress, now: number): void {
    this.#sendPeer(to, undefined, now);
  }

  #sendPeer(to: CourseAddress, raft: Message | undefined, now: number): void {
    const answered = { term: this.#node.term, ...this.#answers.answered };
    const { startTimes } = this.#peers;
    const isFull = raft?.type === "AppendEntries" && raft.entries.some(fillsDatagram);
    const started = isFull ? { [this.#id]: startTimes[this.#id] ?? 0 } : { ...startTimes };
    const message = { from: this.#id, answered, clock: now, started, raft };
    this.#datagrams.push(encodePeerMessage(message, { to, leader: this.#leader }));
  }

  get #leader(): CourseAddress {
    return this.#node.leader ?? NO_LEADER;
  }
}

/** Whether an entry may leave no room in its datagram for the start times of the other replicas. */
function fillsDatagram(entry: Entry): boolean {
  return entry.type === "command" && entry.command.length > 60_000;
}
