// Snapshots (Raft paper §7): compaction of the log, and transfer of the store to followers that need compacted entries.
import type { Wal } from "../../wal/index.ts";
import type { ReplicaContext } from "../context.ts";
import type { Engines } from "../engines.ts";
import { LogCompactor } from "./log-compactor.ts";
import { type OwnStore, SnapshotReceiver } from "./snapshot-receiver.ts";
import { SnapshotSender, type StoreStream } from "./snapshot-sender.ts";

export class Snapshots {
  readonly compactor: LogCompactor;
  /** The leader's side. */
  readonly sender: SnapshotSender;
  /** The follower's side. */
  readonly receiver: SnapshotReceiver;

  constructor(
    context: ReplicaContext,
    parts: {
      readonly wal: Wal;
      readonly engines: Engines;
      /** Opens this member's store as a stream of chunks, for a follower. */
      readonly openStore: () => StoreStream;
      /** Describes the store in use, as opposed to one that is being received. */
      readonly ownStore: () => OwnStore;
      readonly commitOwnStore: () => void;
    },
  ) {
    const { self, node, outbox, limits, observer } = context;
    this.sender = new SnapshotSender(self.node, { node, outbox, observer, openStore: parts.openStore }, limits);
    this.compactor = new LogCompactor(node, parts.wal, limits, observer, this.sender);
    this.receiver = new SnapshotReceiver(self.node, { node, outbox, observer, ...parts });
  }

  tick(): void {
    this.compactor.tick();
    this.sender.tick();
    this.receiver.tick();
  }
}
