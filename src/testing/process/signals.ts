// Tracks the listeners that apps add to `process`. They are removed when their app exits, and a simulated signal
// reaches only the listeners of the target app.
import { EventEmitter } from "node:events";
import { constants } from "node:os";
import { currentIncarnation, type Patches } from "../../lab/engine/index.ts";
import { fileOf, findCallerFrame, framesBelow } from "../frames.ts";

interface SignalOptions {
  /**
   * If true, handlers are not registered on the real process, where a SIGINT handler would block Ctrl-C. It is false
   * for an app that is a function, so that the test body can trigger its handlers with `process.emit`.
   */
  readonly isVirtual: boolean;
  /** Whether the app has its own copy of a module, whose variables do not outlive the run. */
  isOwn(file: string): boolean;
}

const ADD_METHODS = ["on", "addListener", "prependListener"] as const;
const REMOVE_METHODS = ["off", "removeListener", "removeAllListeners"] as const;
const QUERIES = ["listeners", "rawListeners", "listenerCount"] as const;

/** The signal handlers of one app process. */
export class Signals {
  readonly handlers: EventEmitter = new EventEmitter().setMaxListeners(0);
  readonly options: SignalOptions;
  /** A module that has added a handler for SIGTERM, and that the app shares with the test. */
  sharedFile: string | undefined;

  constructor(options: SignalOptions) {
    this.options = options;
  }

  handles(signal: string): boolean {
    return this.handlers.listenerCount(signal) > 0;
  }

  /** Calls the signal's handlers. Returns false if there are none. */
  deliver(signal: string): boolean {
    return this.handlers.emit(signal, signal, Reflect.get(constants.signals, signal));
  }
}

/** `current` returns the handlers of the calling app. `once` needs no wrapper: it calls `on` and `removeListener`. */
export function routeListeners(patches: Patches, current: () => Signals | undefined): void {
  const signalsFor = (event: unknown): Signals | undefined => (String(event).startsWith("SIG") ? current() : undefined);
  for (const method of ADD_METHODS)
    patches.wrap(process, method, (original) => {
      const add = (event: unknown, listener: unknown): unknown => {
        const app = currentIncarnation();
        if (app?.kind !== "app") return original.call(process, event, listener);
        if (app.isDead) return process;
        const signals = signalsFor(event);
        signals?.handlers[method](String(event), listener as () => void);
        if (signals?.options.isVirtual) return process;
        if (signals !== undefined && event === "SIGTERM") {
          const file = fileOf(findCallerFrame(framesBelow(add)) ?? "");
          if (file !== undefined && !signals.options.isOwn(file)) signals.sharedFile = file;
        }
        app.onDeath(() => process.off(event as string, listener as () => void));
        return original.call(process, event, listener);
      };
      return add;
    });
  for (const method of REMOVE_METHODS)
    patches.wrap(process, method, (original) => (...args) => {
      const signals = signalsFor(args[0]);
      if (signals !== undefined) Reflect.apply(signals.handlers[method], signals.handlers, args);
      return signals?.options.isVirtual ? process : original.apply(process, args);
    });
  for (const method of QUERIES)
    patches.wrap(process, method, (original) => (...args) => {
      const handlers = signalsFor(args[0])?.handlers;
      return handlers ? Reflect.apply(handlers[method], handlers, args) : original.apply(process, args);
    });
}
