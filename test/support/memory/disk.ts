// The storage of an in-memory member, built on the simulator's files and engines. It persists across restarts.
import type { Clock, MemberAttributes, MemberId } from "../../../src/base/index.ts";
import type { MemberStorage } from "../../../src/db/member/index.ts";
import { Store } from "../../../src/db/mvcc/index.ts";
import { ClusterState } from "../../../src/db/replica/cluster/cluster-state.ts";
import { FIRST_ENGINE } from "../../../src/db/replica/index.ts";
import { Wal } from "../../../src/db/wal/index.ts";
import { SEGMENT_BYTES, steppedLogDisk, withMaintenance } from "../../../src/lab/engine/disk/log-disk.ts";
import { MachineDisk, MemoryEngines } from "../../../src/lab/simulator/index.ts";

const FLUSH_MS = 10;

export interface DiskOwner {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  /** The initial members, or an empty list if the member joins a running cluster. */
  readonly firstMembers: readonly MemberAttributes[];
}

/** The values that change each time the member starts. */
interface Life {
  readonly clock: Clock;
  readonly nonce: number;
  readonly storeBytes: () => number;
}

export class MemberDisk {
  readonly #owner: DiskOwner;
  readonly #disk = new MachineDisk();
  readonly #engines = new MemoryEngines();
  readonly #notes = new Map<string, string>();
  #needsCatchUp: boolean;
  #isRemoved = false;

  constructor(owner: DiskOwner) {
    this.#owner = owner;
    this.#needsCatchUp = owner.firstMembers.length === 0;
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Makes an empty disk look like that of a cluster that has run, for a member that will have no leader. */
  withHistory(): this {
    const store = new Store(this.#engines.open(FIRST_ENGINE));
    const history = { id: 1n, beganAtMs: 0, compactsByDefault: false };
    ClusterState.of(store).apply({ type: "begin-history", history });
    store.commit(0);
    return this;
  }

  /** Opens the log at startup. The engines flush in the background until the storage is disposed. */
  open(life: Life): MemberStorage & Disposable {
    const { clock, nonce, storeBytes } = life;
    const identity = this.#owner;
    const engines = this.#engines;
    const { wal, recovered, repairs } = Wal.open(this.#disk.files, { identity, nonce, segmentBytes: SEGMENT_BYTES });
    this.#disk.run(repairs);
    const flushing = clock.every(FLUSH_MS, () => engines.prepareFlush()());
    return {
      ...identity,
      wal,
      recovered,
      engines: withMaintenance(engines, storeBytes),
      isFirstStart: recovered.created && identity.firstMembers.length > 0,
      needsCatchUp: this.#needsCatchUp,
      notes: { read: (name) => this.#notes.get(name), write: async (name, text) => void this.#notes.set(name, text) },
      openDisk: (events) =>
        steppedLogDisk(this.#disk, events, { clock, sync: (done) => clock.nextTurn(done), appendsNow: () => true }),
      markCaughtUp: () => {
        this.#needsCatchUp = false;
      },
      markRemoved: () => {
        this.#isRemoved = true;
      },
      // Only the server's startup reads these marks, and this host doesn't run it. src/lab/join covers them.
      markUnfit() {},
      markForked() {},
      [Symbol.dispose]: () => flushing.cancel(),
    };
  }
}
