// The queries that a member serves from its store, each compared with the model at the member's applied index.
import { concatBytes, finish } from "../../../base/index.ts";
import { AuthState, accessesOf, type Principal, readOf, restoreUsers } from "../../../db/auth/index.ts";
import {
  BoltFile,
  type LeaseId,
  MemoryEngine,
  restoreBackup,
  StepBudget,
  Store,
  type StoredKeyValue,
} from "../../../db/mvcc/index.ts";
import type { MemberIncarnation, SimulatedMember } from "../database/member.ts";
import { ALL_KEYS } from "../invariants/ledger.ts";
import { requireAnswer, requireState } from "../invariants/model-difference.ts";
import { permissionsFor, refusalOf } from "../model/access-model.ts";
import type { ModelLog } from "../model/model-log.ts";
import type { Query } from "./call.ts";
import { CheckedStream } from "./checked-stream.ts";

/** The member that a call has reached, and the caller. */
export interface Asked {
  readonly member: SimulatedMember;
  readonly running: MemberIncarnation;
  readonly by: Principal | undefined;
}

type StoreQuery = Exclude<Query, { readonly id: LeaseId }>;

/** A stream reads this many keys one by one, and then the rest. */
const SLOW_KEYS = 3;

export class Queries {
  readonly #log: ModelLog;
  readonly #streams = new WeakMap<MemberIncarnation, CheckedStream>();

  constructor(log: ModelLog) {
    this.#log = log;
  }

  /** Returns false if the member can't serve the query now. Throws RuleBroken. */
  serve(query: StoreQuery, asked: Asked): boolean {
    const { member, running } = asked;
    const { appliedIndex: index, watchable } = running.replica;
    const { store } = watchable;
    const where = `${member.id}, ${query.type} at index ${index}`;
    if (store.phase === "replaced") return false;
    this.#requireVerdict(query, asked, where);
    switch (query.type) {
      case "range":
        requireAnswer(where, store.range(query.request), this.#log.range(query.request, index));
        return true;
      case "range-stream":
        this.#stream(query, asked, where);
        return true;
      case "read-txn": {
        const found = finish(store.readTxn(query.request));
        const { result } = this.#log.storeAt(index).apply({ type: "txn", request: query.request });
        requireAnswer(where, "refused" in found ? found : { type: "txn", ...found }, result);
        return true;
      }
      case "hash-kv":
        requireAnswer(where, finish(store.hashKv(query.revision)), this.#log.hashKv(query.revision, index));
        return true;
      case "lease-list":
        this.#requireLeases(store, index, where);
        return true;
      case "watch": {
        const stream = this.#streams.get(running) ?? new CheckedStream(this.#log, asked);
        this.#streams.set(running, stream);
        stream.watch(query.request, query.forMs);
        return true;
      }
      case "backup":
        if (store.phase === "applying") return false;
        this.#requireBackup(concatBytes([...running.replica.backup().chunks]), index, where);
        return true;
    }
  }

  /**
   * Compares the member's authorization decision with the model's. A denied query is still executed, so that its result
   * is checked too.
   */
  #requireVerdict(query: StoreQuery, { running: { replica }, by }: Asked, where: string): void {
    const { access } = this.#log.at(replica.appliedIndex);
    if (!("request" in query)) {
      requireAnswer(where, replica.auth.refusalUnlessRoot(by), refusalOf(access, by, "root"));
      return;
    }
    const read =
      query.type === "read-txn"
        ? ({ type: "txn", request: query.request } as const)
        : ({ type: "range", request: query.request } as const);
    const refused = replica.auth.refusalOf(by, read.type === "txn" ? accessesOf(read) : readOf(read.request));
    requireAnswer(
      where,
      refused,
      refusalOf(
        access,
        by,
        permissionsFor(read, () => []),
      ),
    );
  }

  /** Reads a range in chunks. Writes, compactions and snapshots between chunks must not change the result. */
  #stream(
    { request, everyMs, isReleased }: Query & { type: "range-stream" },
    { member, running }: Asked,
    where: string,
  ): void {
    const { store } = running.replica.watchable;
    const expected = this.#log.range(request, running.replica.appliedIndex);
    const cursor = store.openRange(request);
    if ("refused" in cursor) {
      requireAnswer(where, cursor, expected);
      return;
    }
    finish(cursor.prepare(new StepBudget()));
    if (isReleased) cursor.release();
    const kvs: StoredKeyValue[] = [];
    const readOn = (): void => {
      const chunk = cursor.next({ keysMax: kvs.length < SLOW_KEYS ? 1 : 1000, bytesMax: Number.POSITIVE_INFINITY });
      let refused: "store-replaced" | "compacted" | undefined;
      if (store.phase === "replaced") refused = "store-replaced";
      else if (isReleased && cursor.at < store.compactRevision) refused = "compacted";
      requireAnswer(where, "refused" in chunk ? chunk.refused : undefined, refused);
      if (!("refused" in chunk)) kvs.push(...chunk);
      if (refused === undefined && !cursor.isDone) {
        member.later(running, everyMs, () => member.turn(readOn));
        return;
      }
      cursor.release();
      const { revision, more, count } = cursor;
      if (refused === undefined) requireAnswer(where, { revision, kvs, more, count }, expected);
    };
    readOn();
  }

  #requireLeases(store: Store, index: number, where: string): void {
    const { leases, revision } = this.#log.at(index).state;
    const listed = (ids: LeaseId[], keysOf: (id: LeaseId) => readonly Uint8Array[]) =>
      ids.sort((a, b) => Number(a - b)).map((id) => ({ id, keys: keysOf(id) }));
    const expected = listed(
      leases.map(({ id }) => id),
      (id) => this.#log.history.keysOf(id, revision),
    );
    requireAnswer(
      where,
      listed([...store.leaseIds()], (id) => store.leaseKeys(id)),
      expected,
    );
  }

  #requireBackup(file: Uint8Array, index: number, where: string): void {
    const read = (at: number, length: number) => file.subarray(at, at + length);
    const engine = new MemoryEngine();
    finish(restoreBackup(engine, read));
    const store = new Store(engine);
    const content = new BoltFile(read);
    restoreUsers(store, (bucket) => content.rows(bucket));
    const { state, access } = this.#log.at(index);
    requireState(where, store, state);
    requireAnswer(where, finish(store.hashKv(0)), this.#log.hashKv(0, index));
    requireAnswer(where, store.range(ALL_KEYS), this.#log.range(ALL_KEYS, index));
    this.#requireLeases(store, index, where);
    // A restore invalidates all tokens, so `since` is not compared.
    const kept = ({ isEnabled, roles, users }: typeof access | AuthState) => ({
      isEnabled,
      roles,
      users: users.map(({ since: _, ...user }) => user),
    });
    requireAnswer(where, kept(new AuthState(store)), kept(access));
  }
}
