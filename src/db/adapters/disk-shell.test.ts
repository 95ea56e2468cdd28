import assert from "node:assert/strict";
import test from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { membershipOf } from "../../raft/index.ts";
import { type DiskOperation, StorageError, Wal } from "../wal/index.ts";
import { DiskShell } from "./disk-shell.ts";
import { NodeDisk } from "./node-disk.ts";

const OPTIONS = { identity: { clusterId: 1n, memberId: 2n }, nonce: 5, segmentBytes: 65_536 };
const batch = (index: number) => ({
  snapshot: undefined,
  entries: [{ index, term: 1, type: "command" as const, command: new Uint8Array(400).fill(index) }],
  hardState: { currentTerm: 1, votedFor: "a", commitIndex: index - 1 },
});

test("DiskShell runs appends and background work concurrently, and completed appends are durable", async () => {
  const directory = temporaryDirectory();
  const disk = new NodeDisk(directory);
  const { wal, repairs } = Wal.open(disk, OPTIONS);
  await disk.perform(repairs);
  await new Promise<void>((resolve, reject) => {
    let index = 0;
    let append = wal.append([batch(++index)]);
    let background = wal.background({ isMarkDue: false });
    const next = (): void => {
      append = wal.append([batch(++index)]);
      if (index > 300) resolve();
      else shell.perform({ append, background: undefined });
    };
    const shell: DiskShell = new DiskShell(disk, {
      appended: (ms) => {
        assert.ok(ms >= 0);
        append?.done();
        next();
        if (background === undefined) {
          background = wal.background({ isMarkDue: false });
          shell.perform({ append: undefined, background });
        }
      },
      backgroundDone: () => {
        background?.done();
        background = undefined;
      },
      failed: reject,
    });
    shell.perform({ append, background });
  });
  await disk.close();
  const again = new NodeDisk(directory);
  const { recovered } = Wal.open(again, OPTIONS);
  assert.equal(recovered.entries.length, 300);
});

/** A disk on which operations of one type fail with `code` after the first `after` have succeeded. */
class FailingDisk extends NodeDisk {
  #left: number;
  readonly #type: DiskOperation["type"];
  readonly #code: string;
  tries = 0;

  constructor(directory: string, { type, after, code }: { type: DiskOperation["type"]; after: number; code: string }) {
    super(directory);
    this.#type = type;
    this.#left = after;
    this.#code = code;
  }

  override async run(operation: DiskOperation): Promise<void> {
    if (operation.type !== this.#type || this.#left-- > 0) return super.run(operation);
    this.tries++;
    const cause = Object.assign(new Error(this.#code), { code: this.#code.split(":")[0], syscall: operation.type });
    throw new StorageError(`cannot ${operation.type}: ${this.#code}`, { cause });
  }
}

for (const [type, code] of [
  ["write", "ENOSPC: no space left on device, write"],
  ["sync", "EIO: i/o error, fdatasync"],
] as const) {
  test(`a failed WAL ${type} is reported once, is not retried, and loses no acknowledged entry`, async () => {
    const directory = temporaryDirectory();
    const disk = new FailingDisk(directory, { type, after: 40, code });
    const { wal, repairs } = Wal.open(disk, OPTIONS);
    await disk.perform(repairs);
    let logged = 0;
    const failures: Error[] = [];
    await new Promise<void>((resolve) => {
      let append = wal.append([batch(1)]);
      const shell: DiskShell = new DiskShell(disk, {
        appended: () => {
          logged++;
          append?.done();
          append = wal.append([batch(logged + 1)]);
          shell.perform({ append, background: undefined });
        },
        backgroundDone: () => undefined,
        failed: (error) => {
          failures.push(error);
          shell.perform({ append, background: undefined });
          void shell.idle().then(resolve);
        },
      });
      shell.perform({ append, background: undefined });
    });
    assert.equal(failures.length, 1);
    assert.ok(failures[0] instanceof StorageError);
    assert.match(failures[0].message, new RegExp(code));
    assert.equal(disk.tries, 1);
    await disk.close();
    const { recovered } = Wal.open(new NodeDisk(directory), OPTIONS);
    assert.ok(logged > 20);
    assert.ok(recovered.entries.length >= logged, `${recovered.entries.length} of ${logged} are left`);
  });
}

for (const [file, type, code, expected] of [
  ["snapshot", "create", "ENOSPC", "skipped"],
  ["snapshot", "write", "ENOSPC", "skipped"],
  ["snapshot", "write", "EIO", "fatal"],
  ["snapshot", "sync", "ENOSPC", "fatal"],
  ["spare segment", "create", "ENOSPC", "skipped"],
  ["spare segment", "sync", "ENOSPC", "fatal"],
  ["spare segment", "rename", "ENOSPC", "skipped"],
] as const) {
  test(`DiskShell treats a ${file} ${type} that fails with ${code} as ${expected}`, async (t) => {
    const directory = temporaryDirectory();
    const [disk, failing] = [new NodeDisk(directory), new FailingDisk(directory, { type, after: 0, code })];
    t.after(() => Promise.all([disk.close(), failing.close()]));
    const { wal, repairs } = Wal.open(disk, OPTIONS);
    await disk.perform(repairs);
    const fillHalfSegment = () => {
      const batches = Array.from({ length: 100 }, (_, at) => batch(wal.lastIndex + 1 + at));
      return disk.perform(wal.append(batches) ?? assert.fail());
    };
    await fillHalfSegment();
    const files = disk.list();
    const snapshot = {
      lastIncludedIndex: 9,
      lastIncludedTerm: 1,
      membership: membershipOf(["a"]),
      state: Uint8Array.of(1),
    };
    const background = file === "snapshot" ? wal.saveSnapshot(snapshot) : wal.background({ isMarkDue: false });
    const outcome = await new Promise((resolve) => {
      const events = { appended: resolve, backgroundDone: () => resolve("skipped"), failed: () => resolve("fatal") };
      new DiskShell(failing, events).perform({ append: undefined, background });
    });
    assert.equal(outcome, expected);
    if (outcome === "fatal") return;
    background?.done();
    assert.deepEqual(disk.list(), files);
    await fillHalfSegment();
    assert.equal(Wal.open(disk, OPTIONS).recovered.entries.length, 200);
  });
}

const ALWAYS = { mayBlock: () => true, ended: () => undefined };
const unexpected = (): void => assert.fail("a blocking append is not reported as an event");
const EVENTS = { appended: unexpected, backgroundDone: unexpected, failed: unexpected };

test("blocking appends are durable, and appends that need several operations do not block", async () => {
  const directory = temporaryDirectory();
  const disk = new NodeDisk(directory);
  const { wal, repairs } = Wal.open(disk, OPTIONS);
  await disk.perform(repairs);
  const shell = new DiskShell(disk, EVENTS, ALWAYS);
  let blocked = 0;
  for (let index = 1; index <= 300; index++) {
    const append = wal.append([batch(index)]);
    assert.ok(append !== undefined);
    if (shell.appendNow(append) === undefined) await disk.runAll(append.operations);
    else blocked++;
    append.done();
  }
  // On systems other than Linux, a write alone isn't durable, so every append needs a sync.
  assert.ok(process.platform === "linux" ? blocked > 250 && blocked < 300 : blocked === 0, `${blocked} of 300`);
  await disk.close();
  assert.equal(Wal.open(new NodeDisk(directory), OPTIONS).recovered.entries.length, 300);
});

test("a failed blocking append throws, and DiskShell writes nothing afterwards", async () => {
  class FullDisk extends NodeDisk {
    override durableWriteOf(operations: Iterable<DiskOperation>) {
      return [...operations].find((operation) => operation.type === "write");
    }

    override writeNow(): void {
      throw new StorageError("cannot write: ENOSPC");
    }
  }
  const disk = new FullDisk(temporaryDirectory());
  const { wal, repairs } = Wal.open(disk, OPTIONS);
  await disk.perform(repairs);
  const append = wal.append([batch(1)]);
  assert.ok(append !== undefined);
  const shell = new DiskShell(disk, EVENTS, ALWAYS);
  assert.throws(() => shell.appendNow(append), StorageError);
  assert.equal(shell.appendNow(append), undefined);
  shell.perform({ append, background: undefined });
  assert.equal(shell.isWorking, false);
  await disk.close();
});
