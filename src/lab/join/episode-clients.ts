// The clients of episodes in which Raft's invariants don't hold, so that only the results can be checked.
import { encodeText } from "../../base/index.ts";
import type { ReplicatedMember } from "../../db/member/index.ts";
import type { MemberCommand } from "../../db/replica/index.ts";
import type { JoinRule } from "../rules/index.ts";
import { RuleBroken } from "../simulator/index.ts";
import type { JoinMachine } from "./machine.ts";
import type { JoinStage } from "./stage.ts";
import { expectEventually, type VirtualWait } from "./waiting.ts";

const CLIENT_KEY_PREFIX = "episode";

/** A writer at the leader, and a linearizable reader at every member. */
export class Clients {
  readonly #stage: JoinStage;
  readonly #rule: JoinRule;
  readonly #targets: readonly JoinMachine[];
  #lastStartedWrite = 0;
  #lastAcknowledgedWrite = 0;
  #isClosed = false;

  /** A stale read, or a write that takes too long, violates `rule`. Commands go to a leader among `targets`. */
  constructor(stage: JoinStage, rule: JoinRule, targets = stage.machines) {
    this.#targets = targets;
    this.#stage = stage;
    this.#rule = rule;
  }

  *runDuring(waiting: VirtualWait): VirtualWait {
    for (const _ of waiting) {
      const number = ++this.#lastStartedWrite;
      const request = { key: encodeText(`${CLIENT_KEY_PREFIX}${number}`), value: new Uint8Array() };
      this.execute({ type: "put", request }, () => {
        this.#lastAcknowledgedWrite = Math.max(this.#lastAcknowledgedWrite, number);
      });
      if (this.#lastAcknowledgedWrite > 0) for (const machine of this.#stage.machines) this.#read(machine);
      yield;
    }
  }

  /** Waits until a write that begins now is acknowledged. */
  awaitWrite(): VirtualWait {
    const before = this.#lastStartedWrite;
    return this.runDuring(
      expectEventually(
        this.#stage,
        { rule: this.#rule, expected: "a write succeeds" },
        () => this.#lastAcknowledgedWrite > before,
      ),
    );
  }

  /** Sends a command to the leader, and calls `done` on success. Errors are ignored. */
  execute(command: MemberCommand, done?: () => void): void {
    const { server } = this.#targets.find((one) => one.server?.member?.replicated.replica.role === "leader") ?? {};
    const served = server?.member?.replicated;
    const onResponse = (result: object): void => ("refused" in result ? undefined : done?.());
    server?.incarnation.deliver(() => void served?.execute(command).then(onResponse, () => undefined));
  }

  /** Whether a machine's store has any key that these clients have written. */
  haveWrittenTo({ server }: JoinMachine): boolean {
    const range = { key: encodeText(CLIENT_KEY_PREFIX), rangeEnd: encodeText(`${CLIENT_KEY_PREFIX}~`) };
    return (server?.member?.replicated.watchable.store.countKeys(range) ?? 0) > 0;
  }

  /** Ignores the reads that are still pending. */
  close(): void {
    this.#isClosed = true;
  }

  #read({ name, server }: JoinMachine): void {
    const served = server?.member?.replicated;
    const key = `${CLIENT_KEY_PREFIX}${this.#lastAcknowledgedWrite}`;
    const check = (): void => {
      if (!this.#isClosed && !hasKey(served, key))
        server?.incarnation.fail(new RuleBroken("ghost", this.#rule, `a read at ${name} misses ${key}`));
    };
    server?.incarnation.deliver(() => void served?.linearize().then(check, () => undefined));
  }
}

export function hasKey(member: ReplicatedMember | undefined, key: string): boolean {
  return (member?.watchable.store.countKeys({ key: encodeText(key) }) ?? 0) > 0;
}
