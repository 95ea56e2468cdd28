// The clients of disaster-recovery.ts. They keep writing, and check the keys and revisions that a recovered cluster
// serves. Every process is sent a serializable read from its start, so that it is checked as soon as it serves one.
import { decodeText, encodeText, type Prng } from "../../base/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import type { VirtualServer } from "../engine/index.ts";
import { throwViolation } from "./episode-context.ts";
import { type JoinStage, WRITTEN_KEYS, writtenKey } from "./stage.ts";
import { expectEventually, type VirtualWait } from "./waiting.ts";

const KEYS_RULE = "a recovery keeps the surviving data";
const REVISION_RULE = "a recovery repeats no revision";
const LIVENESS_RULE = "a lost cluster can be recovered";
/** The chance of a write at each step of a script. */
const WRITE_CHANCE = 0.5;

export interface ExpectedKeys {
  readonly required: readonly string[];
  /** The keys whose writes had begun, so that they may exist. */
  readonly possible: readonly string[];
}

export class RecoveredData {
  readonly #stage: JoinStage;
  readonly #random: Prng;
  /** The keys that the current cluster began with, and the number of writes that had begun by then. */
  #first: ExpectedKeys & { readonly writes: number } = { required: [], possible: [], writes: 0 };
  /** The keys whose writes the current cluster has acknowledged. */
  #acknowledged: string[];
  /** The highest revision that any member has had, and so any client can have seen. */
  #highestRevision = 0;
  /** That revision when the last cluster was lost. Undefined before the first recovery. */
  #lostRevision: number | undefined;
  /** The processes that have a pending read, or have served one. */
  readonly #read = new Set<VirtualServer>();

  constructor(stage: JoinStage, random: Prng) {
    this.#stage = stage;
    this.#random = random;
    this.#acknowledged = stage.judge.clusters.at(-1)?.acknowledged ?? [];
  }

  /** Begins to check a recovered cluster, which must have `keys`. All machines must be down. */
  expect(keys: ExpectedKeys): void {
    this.#first = { ...keys, writes: this.#stage.writes.begun };
    this.#acknowledged = [];
    this.#lostRevision = this.#highestRevision;
  }

  /** Must be called before a member is stopped for good. */
  noteRevisions(): void {
    for (const { server } of this.#stage.machines)
      this.#highestRevision = Math.max(this.#highestRevision, server?.member?.replicated.watchable.store.revision ?? 0);
  }

  /** Sends requests until `waiting` ends. `acknowledged` is called for each successful write. */
  *runDuring(waiting: VirtualWait, acknowledged?: () => void): VirtualWait {
    for (const _ of waiting) {
      const servers = this.#stage.machines.flatMap(({ server }) => (server?.member === undefined ? [] : server));
      for (const server of servers) this.#readOnce(server);
      if (servers.length > 0 && this.#random.chance(WRITE_CHANCE))
        this.#write(this.#random.pick(servers), acknowledged);
      yield;
    }
  }

  /** Waits until a write that begins now is acknowledged, calls `atOnce`, and returns the keys at that moment. */
  *awaitWrite(atOnce?: () => void): Generator<void, ExpectedKeys> {
    let keys: ExpectedKeys | undefined;
    const bound = { rule: LIVENESS_RULE, expected: "a write succeeds" } as const;
    yield* this.runDuring(
      expectEventually(this.#stage, bound, () => keys !== undefined),
      () => {
        if (keys !== undefined) return;
        keys = this.#currentKeys();
        atOnce?.();
      },
    );
    return keys ?? this.#currentKeys();
  }

  /** Checks that every member has every acknowledged write, and cancels a watch that resumes from the lost cluster. */
  *checkAllMembers(): VirtualWait {
    const { required } = this.#currentKeys();
    for (const machine of this.#stage.machines) {
      let [checkedBy, isChecked]: [VirtualServer | undefined, boolean] = [undefined, false];
      const bound = { rule: LIVENESS_RULE, expected: `${machine.name} responds to a read and a watch` } as const;
      for (const _ of expectEventually(this.#stage, bound, () => isChecked)) {
        const { server } = machine;
        const member = server?.member?.replicated;
        if (server !== undefined && member !== undefined && server !== checkedBy) {
          checkedBy = server;
          const check = async (): Promise<void> => {
            try {
              await member.linearize();
            } catch {
              checkedBy = undefined;
              return;
            }
            this.#checkKeys(machine.name, member, required);
            await this.#checkResumedWatch(machine.name, member);
            isChecked = true;
          };
          server.incarnation.deliver(() => void check().catch((error) => server.incarnation.fail(error)));
        }
        yield;
      }
    }
  }

  #currentKeys(): ExpectedKeys {
    const { required, possible, writes } = this.#first;
    const begun = Array.from({ length: this.#stage.writes.begun - writes }, (_, at) => writtenKey(writes + at + 1));
    return { required: [...required, ...this.#acknowledged], possible: [...possible, ...begun] };
  }

  #write(server: VirtualServer, acknowledged: (() => void) | undefined): void {
    const { writes } = this.#stage;
    const key = writtenKey(++writes.begun);
    server.put(key, (isAcknowledged) => {
      if (!isAcknowledged || server.incarnation.isDead) return;
      writes.acknowledged++;
      this.#acknowledged.push(key);
      acknowledged?.();
    });
  }

  #readOnce(server: VirtualServer): void {
    const lostRevision = this.#lostRevision;
    if (lostRevision === undefined || this.#read.has(server)) return;
    this.#read.add(server);
    server.read(writtenKey(0), (isServed) => {
      const member = server.member?.replicated;
      if (!isServed || member === undefined) return void this.#read.delete(server);
      this.#checkKeys(server.incarnation.name, member, this.#first.required);
      checkRevision(server.incarnation.name, member, lostRevision);
    });
  }

  #checkKeys(name: string, { watchable }: ReplicatedMember, required: readonly string[]): void {
    const found = watchable.store.range(WRITTEN_KEYS);
    const values = new Map(
      "kvs" in found ? found.kvs.map(({ key, value }) => [decodeText(key), decodeText(value)]) : [],
    );
    const lost = required.find((key) => values.get(key) !== key);
    if (lost !== undefined) throwViolation(KEYS_RULE, `${name} serves without the acknowledged write of ${lost}`);
    const [invented] = new Set(values.keys()).difference(new Set(this.#currentKeys().possible));
    if (invented !== undefined) throwViolation(KEYS_RULE, `${name} has ${invented}, which the recovered data lacks`);
  }

  async #checkResumedWatch(name: string, { watchable }: ReplicatedMember): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const stream = watchable.openStream({ onResponses: resolve });
    const startRevision = (this.#lostRevision ?? 0) + 1;
    stream.watch({ ...WRITTEN_KEYS, startRevision });
    await promise;
    const [response] = stream.take();
    stream.close();
    if (response?.type !== "compacted") throwViolation(REVISION_RULE, `${name} resumes a watch at ${startRevision}`);
  }
}

function checkRevision(name: string, { watchable: { store } }: ReplicatedMember, lostRevision: number): void {
  if (store.revision <= lostRevision)
    throwViolation(REVISION_RULE, `${name} serves revision ${store.revision}, but clients have seen ${lostRevision}`);
  const old = store.range({ key: encodeText(writtenKey(0)), revision: lostRevision });
  if (!("refused" in old) || old.refused !== "compacted")
    throwViolation(REVISION_RULE, `${name} serves a read at revision ${lostRevision} of the lost cluster`);
}
