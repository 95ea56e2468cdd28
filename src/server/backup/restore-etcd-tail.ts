// A comparison of the end of an etcd member's log with its store. etcd commits its store in batches, so the last
// acknowledged writes of a killed member are only in its log.
//
// Entries that aren't committed need care. Say members 1, 2, 3 are stopped in that order, and 3 leads. It still appends
// the expiry of a lease, which no client ever sees, and its store is complete without that entry. But etcd doesn't sync
// its commit index: in the log of a killed member, an acknowledged write looks the same. So the commit index is trusted
// only after a clean shutdown.
import { MessageReader } from "../../base/index.ts";
import type { BoltFile } from "../../db/mvcc/index.ts";
import { type EtcdLog, readInt64Field } from "./restore-etcd-log.ts";

/** The protobuf field numbers of the request types in etcd's log entries. */
const REQUEST = { v2: 2, put: 4, deleteRange: 5, txn: 6, leaseGrant: 8, leaseRevoke: 9 } as const;
/** Whether a request type modifies users or roles. */
const isAuthChange = (number: number): boolean =>
  number >= 1000 && number < 1300 && ![1012, 1013, 1102, 1106, 1107, 1202].includes(number);

interface TailOptions {
  readonly store: BoltFile;
  /** The index of the last request that the store is certain to have applied. */
  readonly appliedIndex: number;
  /** Whether the cluster has a single member, which commits its whole log when it restarts. */
  readonly isSingleMember: boolean;
}

/** The end of a log, which the store may not have applied. */
export class LogTail {
  /** Whether the log contains requests, which means that etcd has run since the directory was restored. */
  readonly hasRequests: boolean = false;
  /** The store may lack a change of keys, leases or users. */
  readonly hasUnappliedChanges: boolean;
  /** The last entry that may be committed. */
  readonly last: { readonly term: number; readonly index: number };
  #hasChanges = false;
  /** Whether each lease exists after the last entry. etcd 3.4 does not advance the applied index for lease requests. */
  readonly #leases = new Map<bigint, boolean>();

  constructor(log: EtcdLog, { store, appliedIndex, isSingleMember }: TailOptions) {
    const indexMax = log.wasClosed && !isSingleMember ? log.commitIndex : Number.POSITIVE_INFINITY;
    this.last = log.snapshot;
    for (const { term, index, type, data } of log.entries()) {
      const isRequest = type === "request" && data.length > 0; // a new leader's first entry is empty
      this.hasRequests ||= isRequest;
      if (index > indexMax) continue;
      if (index > log.snapshot.index) this.last = { term, index };
      if (isRequest && index > appliedIndex) this.#add(data);
    }
    const present = new Set(Array.from(store.rows("lease"), ([id]) => Buffer.from(id).readBigInt64BE()));
    const lacksLeases = [...this.#leases].some(([id, exists]) => present.has(id) !== exists);
    // A member that has received a snapshot has none of its entries, and replaces its store only afterwards.
    this.hasUnappliedChanges = this.#hasChanges || lacksLeases || appliedIndex < log.snapshot.index;
  }

  #add(request: Uint8Array): void {
    const fields = new MessageReader(request);
    for (let field = fields.next(); field !== 0; field = fields.next()) {
      if (field === REQUEST.v2) return; // also matches a plain v2 request, where this field is the method
      if (field === REQUEST.leaseGrant) this.#leases.set(readInt64Field(fields.bytes(), 2), true);
      else if (field === REQUEST.leaseRevoke) this.#leases.set(readInt64Field(fields.bytes(), 1), false);
      else {
        const isChange = field === REQUEST.put || field === REQUEST.deleteRange || field === REQUEST.txn;
        this.#hasChanges ||= isChange || isAuthChange(field);
        fields.skip();
      }
    }
  }
}
