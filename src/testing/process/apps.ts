// Apps as processes: each life has its own modules, environment and listeners, and may have a supervisor.
import { realpathSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { assert } from "../../base/index.ts";
import { RpcError } from "../../client/index.ts";
import { warnOnce } from "../../client/internal/index.ts";
import {
  ConnectionError,
  currentIncarnation,
  errorText,
  type Incarnation,
  type Patches,
  type SeedRun,
} from "../../lab/engine/index.ts";
import type { AppContext, AppOptions, ExtendedSimulation } from "../../lab/engine/simulation/index.ts";
import type { CallLog } from "../calls/call-log.ts";
import { framesBelow, siteIn } from "../frames.ts";
import type { ModuleFiles } from "../modules/module-files.ts";
import { ModuleRegistry } from "../modules/module-registry.ts";
import { warnOfSharedImports } from "../modules/redirect-imports.ts";

interface Life {
  readonly modules: ModuleRegistry;
  /** Undefined: those of the test. */
  readonly env: NodeJS.ProcessEnv | undefined;
  readonly argv: string[] | undefined;
  /** Ends the life, and starts the next one later. Undefined: the app has no supervisor. */
  readonly exit: ((text: string, site?: string) => void) | undefined;
}

const RESTART_MS = 500;

export class Apps {
  /** The apps whose first life hasn't begun. */
  readonly unstarted = new Set<string>();
  readonly #run: SeedRun;
  readonly #log: CallLog;
  readonly #files: ModuleFiles;
  readonly #lives = new WeakMap<Incarnation, Life>();

  constructor(run: SeedRun, log: CallLog, files: ModuleFiles) {
    this.#run = run;
    this.#log = log;
    this.#files = files;
  }

  /** That of the calling code. Undefined: it isn't an app's. */
  get life(): Life | undefined {
    const incarnation = currentIncarnation();
    return incarnation && this.#lives.get(incarnation);
  }

  start(name: string, main: Parameters<ExtendedSimulation["app"]>[1], { restart, env }: AppOptions = {}): void {
    if (typeof main === "function") warnOfSharedImports(main);
    const entry = typeof main === "function" ? "" : entryFile(name, main);
    const app = this.#run.app(name, (context) => {
      const { incarnation } = app;
      const exit = (text: string, site?: string): void => {
        if (!this.#log.steps.some(({ kind }) => kind === "fault"))
          warnOnce(`keelson/testing: the app ${name} ${text} before any fault`, () => "; check that it works at all");
        this.#log.add(incarnation, { kind: "event", text, site, isFailed: true });
        this.#run.network.timeline.queue.after(RESTART_MS, app.holdDown(text));
      };
      incarnation.supervise = (error) => {
        if (restart && isOfCall(error)) exit(`exits with ${errorText(error)}`);
      };
      const modules = new ModuleRegistry(this.#files, entry);
      this.#lives.set(incarnation, {
        modules,
        env: env || entry ? { ...process.env, ...env } : undefined,
        argv: entry ? [process.execPath, entry] : undefined,
        exit: restart ? exit : undefined,
      });
      this.unstarted.delete(name);
      return typeof main === "function" ? main(context) : this.#runEntry(entry, context);
    });
    this.unstarted.add(name);
  }

  /** Gives each app its own view of `process`. */
  replaceProcess(patches: Patches): void {
    for (const name of ["env", "argv"] as const) {
      let real = process[name];
      patches.define(process, name, { get: () => this.life?.[name] ?? real, set: (next) => (real = next) });
    }
    patches.wrap(process, "exit", (original) => {
      const exit = (code: unknown): unknown => {
        if (currentIncarnation()?.isDead) return undefined; // a loop that catches the error would never end
        this.life?.exit?.(`exits with status ${code ?? 0}`, siteIn(framesBelow(exit)));
        return original(code); // throws, so that the caller doesn't go on
      };
      return exit;
    });
    // Listeners end with their app. An entry file's listener for SIGINT would keep Ctrl-C from ending the test.
    for (const method of ["on", "addListener", "prependListener"] as const)
      patches.wrap(process, method, (original) => (event, listener) => {
        const app = currentIncarnation();
        if (app?.kind !== "app") return original.call(process, event, listener);
        if (app.isDead || (this.life?.argv !== undefined && String(event).startsWith("SIG"))) return process;
        app.atDeath(() => process.off(event as string, listener as () => void));
        return original.call(process, event, listener);
      });
  }

  async #runEntry(file: string, context: AppContext): Promise<void> {
    const { life } = this;
    assert(life !== undefined, "an entry file runs in its app");
    if (this.#files.load(file).format === "shared")
      throw new Error(`cannot run ${file} as an app; use JavaScript, or TypeScript that Node runs without a loader`);
    const { default: exported } = await life.modules.import(file);
    const main = Object(exported).__esModule ? Object(exported).default : exported;
    // Classes and Express applications are functions, too.
    if (typeof main === "function" && !("listen" in main) && !/^class\b/.test(String(main))) await main(context);
  }
}

function entryFile(app: string, given: string | URL): string {
  const file = String(given).startsWith("file:") ? fileURLToPath(String(given)) : String(given);
  try {
    return realpathSync(file);
  } catch (cause) {
    throw new TypeError(`the main of the app ${app} must be a function or an entry file, but ${file} doesn't exist`, {
      cause,
    });
  }
}

/** Whether an error is a call's, or the AbortError or "fetch failed" that Node makes of one. */
function isOfCall(error: unknown): boolean {
  const { name, message, cause, error: ofDisposal, suppressed } = Object(error);
  if (name === "SuppressedError") return isOfCall(ofDisposal) && isOfCall(suppressed);
  if (name === "AbortError") return isOfCall(cause);
  return (
    error instanceof RpcError ||
    error instanceof ConnectionError ||
    name === "TimeoutError" ||
    message === "fetch failed"
  );
}
