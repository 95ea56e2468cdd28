// The disk of a member in memory: the simulator's files and engines. It outlasts the member's runs.
import type { Clock, MemberAttributes, MemberId } from "../../../src/base/index.ts";
import type { LogDisk, LogDiskEvents, MemberStorage } from "../../../src/db/member/index.ts";
import { Wal, type Work } from "../../../src/db/wal/index.ts";
import { CrashDisk } from "../../../src/lab/simulator/index.ts";
import { MemoryEngines } from "../../../src/lab/simulator/machine/memory-engines.ts";

/** The default, 16 MiB, would be allocated twice for each member of each test. */
const SEGMENT_BYTES = 256 * 1024;
const FLUSH_MS = 10;

export interface DiskOwner {
  readonly clusterId: bigint;
  readonly memberId: MemberId;
  /** Empty: the member joins a running cluster. */
  readonly firstMembers: readonly MemberAttributes[];
}

interface Run {
  readonly clock: Clock;
  readonly nonce: number;
  /** Memory engines have no file, so the rows of the store count as their size. */
  readonly storeBytes: () => number;
}

export class MemoryDisk {
  readonly #owner: DiskOwner;
  readonly #files = new CrashDisk();
  readonly #engines = new MemoryEngines();
  #needsCatchUp: boolean;
  #isRemoved = false;

  constructor(owner: DiskOwner) {
    this.#owner = owner;
    this.#needsCatchUp = owner.firstMembers.length === 0;
  }

  get isRemoved(): boolean {
    return this.#isRemoved;
  }

  /** Opens the log for a run. The engines flush in the background until the storage is disposed. */
  open({ clock, nonce, storeBytes }: Run): MemberStorage & Disposable {
    const identity = this.#owner;
    const engines = this.#engines;
    const { wal, recovered, repairs } = Wal.open(this.#files, { identity, nonce, segmentBytes: SEGMENT_BYTES });
    this.#run(repairs);
    repairs.done();
    const flushing = clock.every(FLUSH_MS, () => engines.flushing()());
    return {
      ...identity,
      wal,
      recovered,
      engines: Object.assign(engines, {
        sizes: () => ({ bytesOnDisk: storeBytes(), bytesInUse: storeBytes() }),
        defragment: () => Promise.resolve(),
      }),
      isFirstStart: recovered.created && identity.firstMembers.length > 0,
      needsCatchUp: this.#needsCatchUp,
      openDisk: (events) => this.#logDisk(clock, events),
      markCaughtUp: () => {
        this.#needsCatchUp = false;
      },
      markRemoved: () => {
        this.#isRemoved = true;
      },
      [Symbol.dispose]: () => flushing.cancel(),
    };
  }

  /** Work takes one turn. A crash before that turn loses it. */
  #logDisk(clock: Clock, events: LogDiskEvents): LogDisk {
    let inFlight = 0;
    const begin = (work: Work, done: () => void): void => {
      inFlight++;
      clock.nextTurn(() => {
        this.#run(work);
        inFlight--;
        done();
      });
    };
    return {
      perform({ append, background }) {
        if (append !== undefined) begin(append, () => events.appended(0));
        if (background !== undefined) begin(background, events.backgroundDone);
      },
      appendNow: (work) => {
        this.#run(work);
        return 0;
      },
      get isWorking() {
        return inFlight > 0;
      },
      async idle() {
        while (inFlight > 0) await new Promise<void>((resolve) => clock.nextTurn(resolve));
      },
    };
  }

  #run({ operations }: Work): void {
    for (const operation of operations) this.#files.run(operation);
  }
}
