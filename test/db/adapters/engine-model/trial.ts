// The state of one run of a workload, and the operations that all workloads share.
import { EngineDirectory } from "../../../../src/db/adapters/index.ts";
import type { Engine, Write } from "../../../../src/db/mvcc/index.ts";
import { assertSameState, type Model } from "./model.ts";
import { countCommit, type Totals } from "./totals.ts";

export const ENGINE_NAME = "tested";

export type DiskEngine = ReturnType<EngineDirectory["open"]>;

export interface Trial {
  readonly seed: number;
  readonly directory: string;
  /** The rows that the engine in `directory` must contain. */
  readonly model: Model;
  readonly totals: Totals;
}

/** Opens or creates the engine. A storage failure stops the process, as it stops a member. */
export function openEngine(
  directory: string,
  { isReadOnly = false } = {},
): { engines: EngineDirectory; engine: DiskEngine } {
  const engines = new EngineDirectory(directory, {
    identity: { clusterId: 1n, memberId: 1n },
    isReadOnly,
    onFailure: (error) => {
      console.error(error);
      process.exit(1);
    },
  });
  return { engines, engine: engines.open(ENGINE_NAME) };
}

/** Commits to both the engine and the model. */
export function commit({ model, totals }: Trial, engine: Engine, writes: readonly Write[]): void {
  engine.commit(writes);
  model.commit(writes);
  countCommit(totals, writes);
}

/** Compares a closed engine with the model, first in read-only mode and then in writable mode. */
export async function checkReopen({ directory, model }: Trial): Promise<void> {
  for (const isReadOnly of [true, false]) {
    const { engines, engine } = openEngine(directory, { isReadOnly });
    assertSameState(`after a ${isReadOnly ? "read-only" : "writable"} reopen`, engine, model);
    await engines.close();
  }
}
