// The engines of one member in memory: a crash loses what was not flushed, a removed name is gone.
import type { Prng } from "../../../base/index.ts";
import { MemoryEngine } from "../../../db/mvcc/index.ts";
import type { Engines } from "../../../db/replica/index.ts";

export class MemoryEngines implements Engines {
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

  /** Makes all that is committed now durable, when it is called; what was lost by then stays lost. */
  flushing(): () => void {
    const commits = [...this.#engines.values()].map((engine) => [engine, engine.commits] as const);
    return () => {
      for (const [engine, upTo] of commits) engine.flush(upTo);
    };
  }

  /** What is found after the machine lost its power; these must not be used any more. */
  crashed(prng: Prng): MemoryEngines {
    const found = new MemoryEngines();
    for (const [name, engine] of this.#engines) {
      const unflushed = engine.commits - engine.flushedCommits;
      found.#engines.set(name, engine.crash({ survivors: prng.integer({ from: 0, to: unflushed }) }));
    }
    return found;
  }
}
