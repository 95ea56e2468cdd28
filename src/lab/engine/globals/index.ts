// Replaces the global sources of time and randomness for simulated code. Outside a simulated process, each replacement
// calls the original, so the test runner's timeouts still use real time. Fake timer libraries are unsuitable because
// they have a single clock, and so cannot pause one app.
import { syncBuiltinESMExports } from "node:module";
import { performance } from "node:perf_hooks";
import * as importedTimers from "node:timers";
import * as importedPromises from "node:timers/promises";
import { useClock } from "../../../client/internal/index.ts";
import { currentIncarnation } from "../incarnation.ts";
import { replaceClocks } from "./clocks.ts";
import { Patches } from "./patches.ts";
import { replaceRandomness } from "./randomness.ts";
import { replaceTimers } from "./timers.ts";
import { catchUncaught } from "./uncaught.ts";

const realNow = Date.now;

/** Replaces the globals, the exports of Node's modules and the client's clock, until the result is disposed. */
export function replaceGlobals(): Disposable {
  const stack = new DisposableStack();
  try {
    stack.defer(importsRestorer());
    const patches = stack.use(new Patches());
    replaceTimers(patches);
    replaceClocks(patches);
    replaceRandomness(patches);
    catchUncaught(patches);
    syncBuiltinESMExports();
    const RealDate = { now: () => currentIncarnation()?.wallMs() ?? realNow() };
    stack.use(useClock({ ...process.getBuiltinModule("node:timers"), performance, RealDate }));
    return stack.move();
  } finally {
    stack.dispose();
  }
}

/**
 * Returns the function that resets the named imports of Node's modules. Node copies them from the modules' objects,
 * where `mock.timers` of node:test may have put its mocks. Those must not reach the imports, because they would stay
 * there after `mock.timers.reset()`.
 */
function importsRestorer(): () => void {
  const imported = [
    { owner: process.getBuiltinModule("node:timers"), exports: { ...importedTimers } },
    { owner: process.getBuiltinModule("node:timers/promises"), exports: { ...importedPromises } },
  ];
  return () => {
    const unmocked = new Patches();
    try {
      for (const { owner, exports } of imported)
        for (const [name, value] of Object.entries(exports))
          if (name in owner && Reflect.get(owner, name) !== value)
            unmocked.define(owner, name, { value, writable: true });
      syncBuiltinESMExports();
    } finally {
      unmocked[Symbol.dispose]();
    }
  };
}
