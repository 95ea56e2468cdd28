// Drives one of the two servers under comparison: makes calls, records its watch stream, and normalizes its responses.
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { type Answer, Channel, type Failure, type MessageStream } from "../../support/wire/channel.ts";
import type { AnyMessage, AnyValue, Integer, Message } from "../../support/wire/messages.ts";
import { decode, encode } from "../../support/wire/protobuf.ts";
import { callRpc, type RequestOf, type RPCS, type Rpc, WATCH_PATH } from "../../support/wire/rpcs.ts";
import { callGateway } from "./gateway.ts";
import { AUTO_LEASE, type Call, type Caller, mayRecreateKey, type Operation } from "./operations.ts";
import { asText } from "./shrink.ts";

/** A normalized response: fields with zero values are omitted, and server-specific IDs are replaced. */
export type NormalizedResponse = { readonly failure: string } | AnyMessage;

/** Modifies a response before it is compared, to inject a bug that the tester must detect. */
export type Tamper = (what: Rpc | "Watch", message: AnyMessage) => AnyMessage;

export const SENTINEL_KEY = "\xff~";
const SENTINEL_WATCH = 1_000_000;
/** A token that neither server issues: etcd's tokens end in an existing index, and Keelson's in a signature. */
const FORGED_TOKEN = "forgedforgedforg.1";
/** Relative revisions count from this many revisions before the sequence starts, so that some are already compacted. */
const REVISIONS_BEFORE = 3;
const REVISION_FIELDS = /revision$/;

/** The tester's own administrator, which has the root role. Generated requests never refer to this user. */
export const ADMIN = { name: "keeper", password: "k" };
export const BY_ADMIN: Caller = { user: ADMIN.name, token: "latest" };

/** A server under comparison, and the state of the sequence that runs on it. */
export class Side {
  readonly name: string;
  readonly #member: MemberProcess;
  readonly #tamper: Tamper;
  readonly #isGateway: boolean;
  #channel: Channel | undefined;
  #watch: WatchTranscript | undefined;
  /** The revisions in which a key may have been deleted and put again. */
  readonly #recreations = new Set<number>();
  #base = 0;
  #autoLeases: bigint[] = [];
  /** Each user's tokens, in the order in which they were issued. */
  readonly #tokens = new Map<string, string[]>();
  #ids = { cluster: 0n, member: 0n };

  /** If `isGateway` is true, all calls except watches go through the JSON gateway. */
  constructor({
    name,
    member,
    tamper,
    isGateway = false,
  }: {
    readonly name: string;
    readonly member: MemberProcess;
    readonly tamper?: Tamper;
    readonly isGateway?: boolean;
  }) {
    this.name = name;
    this.#isGateway = isGateway;
    this.#member = member;
    this.#tamper = tamper ?? ((_, message) => message);
  }

  /** Restarts the server if it has crashed, and reconnects if necessary. */
  async recover(): Promise<void> {
    if (this.#channel?.isOpen === true && this.#member.isRunning) return;
    this.#channel?.close();
    if (!this.#member.isRunning) this.#member.start();
    await this.#member.ready();
    this.#channel = await Channel.connect(this.#member.clientUrl);
    await this.disableAuth(); // the server may have crashed with authentication enabled
    const { header } = await this.mustCall("Status", {});
    this.#ids = { cluster: BigInt(header?.cluster_id ?? 0), member: BigInt(header?.member_id ?? 0) };
  }

  /** Turns authentication off, if it is on. */
  async disableAuth(): Promise<void> {
    const signedIn = await this.run({ kind: "call", rpc: "Authenticate", request: ADMIN });
    if (signedIn["failure"] === undefined) await this.mustCall("AuthDisable", {}, BY_ADMIN);
    this.#tokens.clear();
  }

  /** Removes all keys and leases, and returns the resulting revision. */
  async clear(): Promise<number> {
    this.#watch?.close();
    this.#watch = undefined;
    this.#autoLeases = [];
    this.#recreations.clear();
    const { leases = [] } = await this.mustCall("LeaseLeases", {});
    for (const { ID = 0 } of leases) await this.mustCall("LeaseRevoke", { ID });
    const { header } = await this.mustCall("DeleteRange", { key: "\0", range_end: "\0" });
    return Number(header?.revision);
  }

  /**
   * Prepares for a sequence: advances the server to `revision`, compacts at that revision and opens the watch stream.
   */
  async begin(revision: number): Promise<void> {
    for (let at = 0; at < revision - 2;) {
      at = Number((await this.mustCall("Put", { key: SENTINEL_KEY })).header?.revision);
      if (at > revision - 2) throw new Error(`${this.name} is at revision ${at}, should be at ${revision - 2}`);
    }
    // Give both servers the same history: a single put at the compacted revision. A deletion would not work, because
    // etcd releases differ in whether they keep a tombstone at exactly that revision.
    await this.mustCall("DeleteRange", { key: SENTINEL_KEY });
    await this.mustCall("Put", { key: SENTINEL_KEY });
    await this.mustCall("Compact", { revision, physical: true });
    await this.mustCall("DeleteRange", { key: SENTINEL_KEY });
    this.#base = revision;
    this.#watch = this.#transcript();
    await this.#watch.ready();
  }

  /** The watch stream of the sequence. */
  get watch(): WatchTranscript {
    if (this.#watch === undefined) throw new Error("no sequence has begun");
    return this.#watch;
  }

  /** Returns the caller's token for this server, or undefined if the caller has not logged in. */
  tokenOf(caller: Caller | undefined): string | undefined {
    if (caller?.token === "forged") return FORGED_TOKEN;
    return caller && this.#tokens.get(caller.user)?.at(caller.token === "first" ? 0 : -1);
  }

  /** Executes one operation and returns the normalized response. `as` overrides the caller's token. */
  async run(
    operation: Exclude<Operation, { kind: "watch" }>,
    as?: { readonly token: string | undefined },
  ): Promise<NormalizedResponse> {
    if (operation.kind === "raw") {
      const answer = await this.#open().call(operation.path, Buffer.from(operation.bytes, "latin1"));
      return answer.ok ? { failure: "none: the bytes were accepted" } : { failure: `code ${answer.code}` };
    }
    return this.#call(operation, as === undefined ? this.tokenOf(operation.by) : as.token);
  }

  /** Sends a message on the watch stream, and waits for the response if one is expected. */
  async runWatch(request: Message<"WatchRequest">): Promise<void> {
    await this.watch.request(this.#resolved(request as AnyMessage) as Message<"WatchRequest">);
  }

  /** Creates a watcher on a separate stream. */
  async openWatch(request: Message<"WatchRequest">, token: string | undefined): Promise<WatchTranscript> {
    const transcript = this.#transcript(token);
    await transcript.request(this.#resolved(request as AnyMessage) as Message<"WatchRequest">);
    return transcript;
  }

  /**
   * Records a successful compaction, so that deletion events at exactly that revision are not compared. etcd 3.4.23
   * drops those tombstones, but newer releases keep them.
   */
  noteCompaction({ request }: Extract<Call, { rpc: "Compact" }>): void {
    this.watch.ignoreDeletionsAt(Number(this.#resolved(request as AnyMessage)["revision"]));
  }

  /** Whether the operation is a compaction that would crash etcd 3.5 (see exceptions.ts). */
  compactsAtRecreation(operation: Operation): boolean {
    if (operation.kind !== "call" || operation.rpc !== "Compact") return false;
    return this.#recreations.has(this.revisionOf(Number(operation.request.revision)));
  }

  /** Converts a relative revision in a sequence into the server's actual revision. */
  revisionOf(relative: number): number {
    return relative <= 0 ? relative : this.#base - REVISIONS_BEFORE + relative;
  }

  /** Makes a call, and throws if it fails. */
  async mustCall<R extends Rpc>(rpc: R, request: RequestOf<R>, by?: Caller): Promise<ResponseMessage<R>> {
    const answer = await callRpc(this.#open(), rpc, request, { token: this.tokenOf(by) });
    if (!answer.ok) throw new Error(`${this.name}: ${rpc}: ${answer.message}`);
    return answer.response as ResponseMessage<R>;
  }

  close(): void {
    this.#watch?.close();
    this.#channel?.close();
  }

  #transcript(token?: string): WatchTranscript {
    return new WatchTranscript(this.#open(), {
      token,
      tamper: (message) => this.#tamper("Watch", message),
      comparable: (message) => this.#comparable(message),
    });
  }

  async #call({ rpc, request }: Call, token: string | undefined): Promise<NormalizedResponse> {
    const answer = await this.#answerTo(rpc, this.#resolved(request as AnyMessage), token);
    if ("failure" in answer) return answer;
    const message = this.#tamper(rpc, answer.message);
    if (rpc === "LeaseGrant" && (request as Message<"LeaseGrantRequest">).ID === undefined) {
      this.#autoLeases.push(BigInt(message["ID"] as Integer));
    }
    if (rpc === "Txn" && mayRecreateKey(request)) {
      this.#recreations.add(Number((answer.message as ResponseMessage<"Txn">).header?.revision));
    }
    if (rpc === "Authenticate") {
      const { name = "" } = request as Message<"AuthenticateRequest">;
      this.#tokens.set(name, [...(this.#tokens.get(name) ?? []), String(message["token"])]);
    }
    return withSortedLists(rpc, this.#comparable(message));
  }

  async #answerTo(rpc: Rpc, request: AnyMessage, token: string | undefined): ReturnType<typeof callGateway> {
    if (this.#isGateway) return callGateway(this.#member.clientUrl, rpc, { request, token });
    const answer = await callRpc(this.#open(), rpc, request, { token });
    return answer.ok ? { message: answer.response as AnyMessage } : failureOf(answer);
  }

  #open(): Channel {
    if (this.#channel === undefined) throw new Error(`${this.name} is not connected`);
    return this.#channel;
  }

  /** Replaces the relative revisions and lease placeholders in a request with this server's actual values. */
  #resolved(message: AnyMessage): AnyMessage {
    const entries = Object.entries(message).map(([field, value]) => [field, this.#resolvedValue(field, value)]);
    return Object.fromEntries(entries) as AnyMessage;
  }

  #resolvedValue(field: string, value: AnyValue): AnyValue {
    if (Array.isArray(value)) return value.map((one: AnyValue) => this.#resolvedValue(field, one));
    if (typeof value === "object") return this.#resolved(value as AnyMessage);
    if (typeof value !== "number") return value;
    if (REVISION_FIELDS.test(field) && value > 0 && value < 1_000_000) return this.revisionOf(value);
    if ((field === "ID" || field === "lease") && value >= AUTO_LEASE) return this.#autoLeases[value - AUTO_LEASE] ?? 4;
    return value;
  }

  #comparable(message: AnyMessage): AnyMessage {
    const entries = Object.entries(message).flatMap(([field, value]) => {
      const shown = this.#comparableValue(field, value);
      const isZero = shown === 0 || shown === "" || shown === false || (Array.isArray(shown) && shown.length === 0);
      return isZero ? [] : [[field, shown] as const];
    });
    return Object.fromEntries(entries);
  }

  #comparableValue(field: string, value: AnyValue): AnyValue {
    if (Array.isArray(value)) return value.map((one: AnyValue) => this.#comparableValue(field, one));
    if (typeof value === "object") return this.#comparable(value as AnyMessage);
    if (field === "token") return "a token";
    if (typeof value !== "number" && typeof value !== "bigint") return value;
    if (field === "cluster_id" && BigInt(value) === this.#ids.cluster) return "this cluster";
    if (field === "member_id" && BigInt(value) === this.#ids.member) return "this member";
    if (field === "raft_term" && value > 0) return "a term";
    const auto = field === "ID" || field === "lease" ? this.#autoLeases.indexOf(BigInt(value)) : -1;
    if (auto >= 0 && !(value === 0)) return `auto lease ${auto}`;
    return typeof value === "bigint" ? `${value}` : value;
  }
}

type ResponseMessage<R extends Rpc> = Message<(typeof RPCS)[R]["response"]>;

/**
 * The list fields that are sorted before comparison. etcd returns leases and a lease's keys in hash table order, or in
 * an order that depends on the leader. The order of permissions with the same start key is unspecified.
 */
const UNORDERED: { readonly [R in Rpc]?: string } = { LeaseLeases: "leases", LeaseTimeToLive: "keys", RoleGet: "perm" };

function withSortedLists(rpc: Rpc, said: AnyMessage): AnyMessage {
  const field = UNORDERED[rpc];
  if (field === undefined || said[field] === undefined) return said;
  const list = said[field] as readonly AnyValue[];
  return { ...said, [field]: list.toSorted((left, right) => (asText(left) < asText(right) ? -1 : 1)) };
}

function failureOf(answer: Extract<Answer, { readonly ok: false }>): { readonly failure: string } {
  const origin = answer.origin === "connection" ? " (no answer from the server)" : "";
  return { failure: `code ${answer.code}: ${answer.message}${origin}` };
}

/** Records all responses of a watch stream, by watch ID. */
export class WatchTranscript {
  readonly #stream: MessageStream;
  readonly #comparable: (message: AnyMessage) => AnyMessage;
  readonly #tamper: (message: AnyMessage) => AnyMessage;
  readonly #said = new Map<string, AnyMessage[]>();
  readonly #wakeUps = new Set<() => void>();
  readonly #open = new Set<string>();
  readonly #ignored = new Set<number>();
  #answers = 0;
  #hasLost = false;
  #sentinels = 0;
  #violation: string | undefined;

  constructor(
    channel: Channel,
    how: Readonly<Record<"tamper" | "comparable", (message: AnyMessage) => AnyMessage>> & {
      readonly token: string | undefined;
    },
  ) {
    this.#comparable = how.comparable;
    this.#tamper = how.tamper;
    const listener = {
      onMessage: (bytes: Buffer) => this.#hear(this.#tamper(decode("WatchResponse", bytes) as AnyMessage)),
      onEnd: (end: Omit<Failure, "ok">) => this.#note("stream", { ended: `code ${end.code}: ${end.message}` }),
    };
    this.#stream = channel.stream(WATCH_PATH, listener, { token: how.token });
  }

  /** Creates the sentinel watcher, whose events show how far the stream has progressed. */
  async ready(): Promise<void> {
    await this.request({ create_request: { key: SENTINEL_KEY, watch_id: SENTINEL_WATCH } });
    this.#said.clear();
  }

  async request(request: Message<"WatchRequest">): Promise<void> {
    const cancels = request.cancel_request === undefined ? undefined : String(request.cancel_request.watch_id ?? 0);
    const answersWanted = this.#answers + (cancels !== undefined && !this.#open.has(cancels) ? 0 : 1);
    this.#stream.send(encode("WatchRequest", request));
    await this.#until(() => this.#answers >= answersWanted, 2000);
  }

  /** Waits until the stream has delivered a total of `count` puts of the sentinel key. */
  async reached(count: number): Promise<void> {
    await this.#until(() => this.#sentinels >= count, 5000);
  }

  /** Waits up to `milliseconds` for the transcript to grow. */
  async changed(milliseconds: number): Promise<void> {
    const before = this.size;
    await this.#until(() => this.size !== before, milliseconds);
  }

  get sentinels(): number {
    return this.#sentinels;
  }

  /** Whether a watcher was canceled because its revisions were compacted away. */
  get hasLost(): boolean {
    return this.#hasLost;
  }

  get size(): number {
    return [...this.#said.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** Leaves deletions of this revision out of `said`. */
  ignoreDeletionsAt(revision: number): void {
    this.#ignored.add(revision);
  }

  /** The control responses and individual events of each watch ID, in order. ID "-1" refers to the whole stream. */
  get said(): AnyMessage {
    const isTold = ({ type, kv }: AnyMessage): boolean =>
      type !== 1 || !this.#ignored.has(Number((kv as Message<"KeyValue"> | undefined)?.mod_revision));
    const entries = [...this.#said]
      .sort(([left], [right]) => Number(left) - Number(right))
      .map(([id, list]) => [id, list.filter(isTold)] as const);
    return {
      ...Object.fromEntries(entries),
      ...(this.#violation !== undefined && { violation: this.#violation }),
    };
  }

  close(): void {
    this.#stream.cancel();
  }

  #hear(response: Message<"WatchResponse">): void {
    const id = response.watch_id ?? 0;
    const { header, events = [], ...rest } = response;
    const isControl = response.created === true || response.canceled === true || id === -1;
    if (id === SENTINEL_WATCH) {
      this.#sentinels += events.filter(({ type }) => (type ?? 0) === 0).length;
    } else {
      this.#checkHeader(response);
      // A response without events that wasn't requested is a progress notification, which the server may send at any
      // time.
      if (isControl) this.#note(String(id), this.#comparable({ ...rest, ...(header && { header }) } as AnyMessage));
      for (const event of events) this.#note(String(id), this.#comparable(event as AnyMessage));
    }
    if (response.created === true && response.canceled !== true) this.#open.add(String(id));
    if (response.canceled === true) this.#open.delete(String(id));
    this.#hasLost ||= response.compact_revision !== undefined;
    if (isControl && response.compact_revision === undefined) this.#answers++;
    for (const wakeUp of [...this.#wakeUps]) wakeUp();
  }

  /** Checks that the events are in revision order, and that none is newer than the header's revision. */
  #checkHeader({ header, events = [] }: Message<"WatchResponse">): void {
    let newest = 0;
    for (const { kv } of events) {
      const revision = Number(kv?.mod_revision ?? 0);
      if (revision < newest) this.#violation ??= `an event of revision ${revision} after one of ${newest}`;
      newest = revision;
    }
    const told = Number(header?.revision ?? 0);
    if (events.length > 0 && told < newest) this.#violation ??= `header.revision ${told} with an event of ${newest}`;
  }

  #note(id: string, what: AnyMessage): void {
    const list = this.#said.get(id);
    if (list === undefined) this.#said.set(id, [what]);
    else list.push(what);
    for (const wakeUp of [...this.#wakeUps]) wakeUp();
  }

  #until(isDone: () => boolean, milliseconds: number): Promise<void> {
    if (isDone()) return Promise.resolve();
    return new Promise((resolve) => {
      const finish = (): void => {
        clearTimeout(timer);
        this.#wakeUps.delete(check);
        resolve();
      };
      const check = (): void => {
        if (isDone()) finish();
      };
      const timer = setTimeout(finish, milliseconds);
      this.#wakeUps.add(check);
    });
  }
}
