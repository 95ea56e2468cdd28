// The files of modules, resolved and compiled once for all seeds of a test.
import { fileURLToPath, pathToFileURL } from "node:url";
import { moduleResolve } from "import-meta-resolve";
import { messageOf } from "../../base/index.ts";
import * as client from "../../client/index.ts";
import { warnOnce } from "../../client/internal/index.ts";
import * as embedded from "../../embedded/index.ts";
import { outsideSimulation } from "../../lab/engine/index.ts";
import { isKeelsonFile } from "../frames.ts";
import { type CompiledModule, type CompiledScript, compile } from "./compile.ts";
import { NodeModule } from "./node-module.ts";
import { NoCompilerError } from "./typescript.ts";

/** A module that all apps share: Node's, Keelson's, or a native addon. */
interface SharedModule {
  readonly format: "shared";
  readonly exports: object;
}

type LoadedModule = CompiledModule | CompiledScript | SharedModule;

/** Apps must get the instrumented client, even if a test runner has loaded its own copy of Keelson. */
const KEELSON_ENTRIES = new Map<string, object>([
  ["keelson", client],
  ["keelson/embedded", embedded],
]);
const CONDITIONS = new Set(["node", "import", "module-sync", "node-addons"]);

export class ModuleFiles {
  readonly #resolved = new Map<string, string>();
  readonly #loaded = new Map<string, LoadedModule>();

  /** The files of which apps get copies. */
  get copied(): string[] {
    return [...this.#loaded].flatMap(([id, { format }]) => (format === "shared" ? [] : id));
  }

  /** The path of a module, or the name of a built-in one. Throws as Node does if there is none. */
  resolve(specifier: string, { parent, by }: { readonly parent: string; readonly by: "import" | "require" }): string {
    if (NodeModule.isBuiltin(specifier) || KEELSON_ENTRIES.has(specifier)) return specifier;
    const key = `${by}\0${parent}\0${specifier}`;
    const resolve = by === "import" ? resolveImport : resolveRequire;
    const file = this.#resolved.get(key) ?? outsideSimulation(() => resolve(specifier, parent));
    this.#resolved.set(key, file);
    return file;
  }

  load(id: string): LoadedModule {
    const loaded = this.#loaded.get(id) ?? outsideSimulation(() => load(id));
    this.#loaded.set(id, loaded);
    return loaded;
  }
}

function resolveRequire(specifier: string, parent: string): string {
  return NodeModule.createRequire(parent).resolve(specifier);
}

/** Loaders such as tsx and Vitest accept imports without their extension, and ".js" for ".ts". */
function resolveImport(specifier: string, parent: string): string {
  try {
    return fileURLToPath(moduleResolve(specifier, pathToFileURL(parent), CONDITIONS));
  } catch (error) {
    for (const other of [specifier, specifier.replace(/(\.js)?$/, ".ts"), `${specifier}/index.ts`]) {
      try {
        return resolveRequire(other, parent);
      } catch {} // rethrow the first error, which names the original specifier
    }
    throw error;
  }
}

function load(id: string): LoadedModule {
  const exports = KEELSON_ENTRIES.get(id) ?? (NodeModule.isBuiltin(id) ? process.getBuiltinModule(id) : undefined);
  if (exports !== undefined) return { format: "shared", exports };
  if (isKeelsonFile(id) || id.endsWith(".node")) return loadShared(id);
  try {
    return compile(id);
  } catch (error) {
    const loaded = fallBackToShared(id, error);
    warnOnce(
      `keelson/testing: all apps share ${id} and its imports`,
      () => `, because it can't be copied: ${messageOf(error)}`,
    );
    return loaded;
  }
}

function loadShared(file: string): SharedModule {
  return { format: "shared", exports: NodeModule.createRequire(file)(file) };
}

/** Falls back to the test's own loader for a file that could not be compiled. Throws if that fails too. */
function fallBackToShared(file: string, compileError: unknown): SharedModule {
  try {
    return loadShared(file);
  } catch (error) {
    throw compileError instanceof NoCompilerError ? compileError : error;
  }
}
