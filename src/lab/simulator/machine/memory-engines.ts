// The in-memory storage engines of one member. A power loss may discard unflushed commits; removals are durable at
// once.
import type { Prng } from "../../../base/index.ts";
import { MemoryEngine, readNumber } from "../../../db/mvcc/index.ts";
import type { Engines } from "../../../db/replica/index.ts";

export class MemoryEngines implements Engines {
  /** Set by a simulation whose disks have limited space. */
  freeBytes?: () => number;
  readonly #engines = new Map<string, MemoryEngine>();

  list(): readonly string[] {
    return [...this.#engines.keys()];
  }

  open(name: string): MemoryEngine {
    const engine = this.#engines.get(name) ?? new MemoryEngine();
    this.#engines.set(name, engine);
    return engine;
  }

  remove(name: string): void {
    this.#engines.delete(name);
  }

  /** Returns the applied index that the store in an engine would have after any crash, or 0 if there is no such store. */
  durableIndexOf(name: string): number {
    const flushed = this.#engines.get(name)?.flushedView();
    return (flushed && readNumber(flushed, "consistent_index")) ?? 0;
  }

  /** Returns a function that makes the commits so far durable. Commits that are lost before its call stay lost. */
  prepareFlush(): () => void {
    const commits = [...this.#engines.values()].map((engine) => [engine, engine.commits] as const);
    return () => {
      for (const [engine, upTo] of commits) engine.flush(upTo);
    };
  }

  /** Returns an independent copy that includes unflushed commits. */
  copy(): MemoryEngines {
    const copy = new MemoryEngines();
    for (const [name, engine] of this.#engines) copy.#engines.set(name, engine.crash({ survivors: engine.commits }));
    return copy;
  }

  /** The engines after a power loss. The old ones must not be used afterwards. */
  afterPowerLoss(prng: Prng): MemoryEngines {
    const found = new MemoryEngines();
    for (const [name, engine] of this.#engines) {
      const unflushed = engine.commits - engine.flushedCommits;
      found.#engines.set(name, engine.crash({ survivors: prng.integer({ from: 0, to: unflushed }) }));
    }
    return found;
  }
}
