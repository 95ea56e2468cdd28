// The queries that a member serves from its store, each compared with the model at the member's applied index.
import { concatBytes, runAllSteps } from "../../../base/index.ts";
import { AuthState, accessesOf, type Principal, readAccessOf, restoreUsers } from "../../../db/auth/index.ts";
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
export interface CallContext {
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
  serve(query: StoreQuery, context: CallContext): boolean {
    const { member, running } = context;
    const { appliedIndex: index, watchable } = running.replica;
    const { store } = watchable;
    const where = `${member.id}, ${query.type} at index ${index}`;
    if (store.phase === "replaced") return false;
    this.#checkAuthorization(query, context, where);
    switch (query.type) {
      case "range":
        requireAnswer(where, store.range(query.request), this.#log.range(query.request, index));
        return true;
      case "range-stream":
        this.#checkRangeStream(query, context, where);
        return true;
      case "read-txn": {
        const found = runAllSteps(store.readTxn(query.request));
        const { result } = this.#log.storeAt(index).apply({ type: "txn", request: query.request });
        requireAnswer(where, "refused" in found ? found : { type: "txn", ...found }, result);
        return true;
      }
      case "hash-kv":
        requireAnswer(where, runAllSteps(store.hashKv(query.revision)), this.#log.hashKv(query.revision, index));
        return true;
      case "lease-list":
        this.#requireLeases(store, index, where);
        return true;
      case "watch": {
        const stream = this.#streams.get(running) ?? new CheckedStream(this.#log, context);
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
  #checkAuthorization(query: StoreQuery, { running: { replica }, by }: CallContext, where: string): void {
    const { access } = this.#log.at(replica.appliedIndex);
    if (!("request" in query)) {
      requireAnswer(where, replica.auth.refusalUnlessRoot(by), refusalOf(access, by, "root"));
      return;
    }
    const read =
      query.type === "read-txn"
        ? ({ type: "txn", request: query.request } as const)
        : ({ type: "range", request: query.request } as const);
    const refused = replica.auth.refusalOf(by, read.type === "txn" ? accessesOf(read) : readAccessOf(read.request));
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
  #checkRangeStream(
    { request, everyMs, isReleased }: Query & { type: "range-stream" },
    { member, running }: CallContext,
    where: string,
  ): void {
    const { store } = running.replica.watchable;
    const expected = this.#log.range(request, running.replica.appliedIndex);
    const cursor = store.openRange(request);
    if ("refused" in cursor) {
      requireAnswer(where, cursor, expected);
      return;
    }
    runAllSteps(cursor.prepare(new StepBudget()));
    if (isReleased) cursor.release();
    const kvs: StoredKeyValue[] = [];
    const readNextChunk = (): void => {
      const chunk = cursor.next({ keysMax: kvs.length < SLOW_KEYS ? 1 : 1000, bytesMax: Number.POSITIVE_INFINITY });
      let refused: "store-replaced" | "compacted" | undefined;
      if (store.phase === "replaced") refused = "store-replaced";
      else if (isReleased && cursor.at < store.compactRevision) refused = "compacted";
      requireAnswer(where, "refused" in chunk ? chunk.refused : undefined, refused);
      if (!("refused" in chunk)) kvs.push(...chunk);
      if (refused === undefined && !cursor.isDone) {
        member.runAfter(running, everyMs, () => member.turn(readNextChunk));
        return;
      }
      cursor.release();
      const { revision, more, count } = cursor;
      if (refused === undefined) requireAnswer(where, { revision, kvs, more, count }, expected);
    };
    readNextChunk();
  }

  #requireLeases(store: Store, index: number, where: string): void {
    const { leases, revision } = this.#log.at(index).state;
    const listLeases = (ids: LeaseId[], keysOf: (id: LeaseId) => readonly Uint8Array[]) =>
      ids.sort((a, b) => Number(a - b)).map((id) => ({ id, keys: keysOf(id) }));
    const expected = listLeases(
      leases.map(({ id }) => id),
      (id) => this.#log.history.keysOf(id, revision),
    );
    requireAnswer(
      where,
      listLeases([...store.leaseIds()], (id) => store.leaseKeys(id)),
      expected,
    );
  }

  #requireBackup(file: Uint8Array, index: number, where: string): void {
    const read = (at: number, length: number) => file.subarray(at, at + length);
    const engine = new MemoryEngine();
    runAllSteps(restoreBackup(engine, read));
    const store = new Store(engine);
    const content = new BoltFile(read);
    restoreUsers(store, (bucket) => content.rows(bucket));
    const { state, access } = this.#log.at(index);
    requireState(where, store, state);
    requireAnswer(where, runAllSteps(store.hashKv(0)), this.#log.hashKv(0, index));
    requireAnswer(where, store.range(ALL_KEYS), this.#log.range(ALL_KEYS, index));
    this.#requireLeases(store, index, where);
    // A restore invalidates all tokens, so `since` is not compared.
    const restorableAuth = ({ isEnabled, roles, users }: typeof access | AuthState) => ({
      isEnabled,
      roles,
      users: users.map(({ since: _, ...user }) => user),
    });
    requireAnswer(where, restorableAuth(new AuthState(store)), restorableAuth(access));
  }
}
