// Detects real (unsimulated) work in simulated code: file writes, real timers, and random bytes that don't come from
// the seed. thread-pool/pool-work.ts lists the work that is simulated instead.
//
// Real work completes at a virtual time that depends on the machine, which makes the seed unreproducible. Node creates
// an async resource for such work, usually inside the call that starts it. The guard observes these resources and fails
// the seed. Unlike real-network.ts, it does not prevent the work.
//
// It cannot detect work without an async resource, such as synchronous I/O and most native addons.
import { createHook } from "node:async_hooks";
import * as timers from "node:timers/promises";
import { currentIncarnation, type Incarnation, type Patches } from "../../lab/engine/index.ts";
import { findCallerFrame, framesBelow, isApplicationFrame, locationOf } from "../frames.ts";

/** Simulated code has started real work. The stack is that of the call, if Node made the resource within it. */
export class RealWorkError extends Error {
  override readonly name = "RealWorkError";
}

export interface Refusal {
  readonly action: string;
  readonly remedy: string;
}

interface RealWork extends Refusal {
  /** Matches the async resource types that indicate this work. */
  readonly types: RegExp;
  /** The resource doesn't count if one of Node's frames between it and the caller matches. */
  readonly except?: RegExp;
}

export const USE_A_FAKE = "Replace it with a fake from sim.service().";
const SAVED_REFERENCE_REMEDY =
  "A function reference saved before the run stays real, as with promisify() at the top of a module that the test " +
  "imports, and under Jest so does a named import. Give sim.app an entry file, so that the app loads that module itself.";

/** The first match of a type decides. Pipes, terminals and writes are missing on purpose: `console.log` uses them. */
const REAL_WORK: readonly RealWork[] = [
  {
    types: /^FSREQ\w+$/,
    action: "used the real file system",
    remedy:
      "Reads such as readFile, stat and createReadStream are simulated, but writes, FileHandle and Dir aren't. Use a " +
      `synchronous function, or a fake from sim.service().\n${SAVED_REFERENCE_REMEDY}`,
  },
  { types: /^(FSEVENTWRAP|STATWATCHER)$/, action: "used the real file system", remedy: USE_A_FAKE },
  { types: /^(GET\w+INFOREQWRAP|QUERYWRAP)$/, action: "looked up a real host", remedy: USE_A_FAKE },
  { types: /^WORKER$/, action: "started a real process or thread", remedy: USE_A_FAKE },
  {
    types: /^(Timeout|Immediate)$/,
    except: /node:(net|_http_\w+|internal\/http\/\w+):/, // the timeouts of an HTTP server
    action: "started a real timer",
    remedy: "Call the global timers. References saved before the run, and imports under Jest, aren't simulated.",
  },
  {
    types: /^(RANDOM\w+|KEY\w*GEN)REQUEST$/,
    except: /node:internal\/deps\/undici/, // the boundary of a form, which process/http.ts replaces
    action: "generated real random bytes",
    remedy: "Use Math.random or the global crypto.getRandomValues, and generate keys before simulate().",
  },
  {
    types: /^(?!HTTP)[A-Z\d]+REQUEST$/,
    // Synchronous calls are repeatable, and have the same resources. The last three functions have both forms under one
    // name.
    except: /Sync\b|OneShot|diffieHellman|capsulate/,
    action: "used Node's thread pool",
    remedy: SAVED_REFERENCE_REMEDY,
  },
];

/** The longest wait for real work at the end of a run. */
const SETTLE_MS_MAX = 1000;
const SETTLE_POLL_MS = 10;

const { setTimeout: realSleep } = timers;

/** Fails the seed when simulated code starts real work, until the result is disposed. */
export function guardAgainstRealWork(isGuarded = (_: Incarnation): boolean => true): AsyncDisposable {
  const pending = new Set<number>();
  const init = (id: number, type: string): void => {
    const incarnation = currentIncarnation();
    const work = incarnation && REAL_WORK.find(({ types }) => types.test(type));
    if (incarnation === undefined || work === undefined || !isGuarded(incarnation)) return;
    const frames = framesBelow(init);
    if (isExcepted(work, frames)) return;
    pending.add(id);
    incarnation.fail(realWorkError(incarnation, work, frames));
  };
  const hook = createHook({ init, destroy: (id) => void pending.delete(id), trackPromises: false }).enable();

  return {
    // Wait for the real work, whose completion resumes its caller. While timers are still simulated, the caller stops
    // at its next timer. Otherwise it would continue in real time, and could keep the test process alive.
    async [Symbol.asyncDispose]() {
      for (let ms = 0; pending.size > 0 && ms < SETTLE_MS_MAX; ms += SETTLE_POLL_MS) await realSleep(SETTLE_POLL_MS);
      hook.disable();
    },
  };
}

function isExcepted({ except }: RealWork, frames: readonly string[]): boolean {
  const caller = frames.findIndex(isApplicationFrame);
  return frames.slice(0, caller === -1 ? undefined : caller).some((frame) => except?.test(frame));
}

/** Makes methods fail the seed when simulated code calls them, unless `isReal` returns false for their receiver. */
export function refuseCalls(
  patches: Patches,
  owner: object,
  names: readonly string[],
  refusalFor: (frames: readonly string[]) => Refusal,
  isReal?: (receiver: never) => boolean,
): void {
  for (const name of names)
    patches.wrap(
      owner as Record<string, unknown>,
      name,
      (original) =>
        function guarded(...args) {
          const caller = currentIncarnation();
          if (caller === undefined || isReal?.(this as never) === false) return original.apply(this, args);
          const frames = framesBelow(guarded);
          return refuseWork(caller, refusalFor(frames), frames);
        },
    );
}

/** Fails the seed, even if the caller catches the error. */
export function refuseWork(caller: Incarnation, refusal: Refusal, frames: readonly string[]): never {
  const error = realWorkError(caller, refusal, frames);
  caller.fail(error);
  throw error;
}

/** Names the innermost line of the program's own code, or else of a library. */
function realWorkError(
  { name, kind }: Incarnation,
  { action, remedy }: Refusal,
  frames: readonly string[],
): RealWorkError {
  const callers = frames.filter(isApplicationFrame);
  const caller = findCallerFrame(frames);
  const location = caller && locationOf(caller);
  const subject = kind === "test" ? "the test" : `the ${kind} ${name}`;
  const where = location === undefined ? "in a Node.js callback, whose caller is unknown" : `at ${location}`;
  const error = new RealWorkError(`${subject} ${action} ${where}\n${remedy}`);
  error.stack = [String(error), ...(callers.length > 0 ? callers : frames)].join("\n");
  return error;
}
