// The module registry of one app process, from its start to its exit.
//
// Node can load another copy of an ES module under a different URL, but never frees it, and a copy that references its
// client would keep a whole run in memory. This registry therefore links and evaluates modules itself, and is
// garbage-collected with its app.
import path from "node:path";
import { pathToFileURL } from "node:url";
import { types } from "node:util";
import type { CompiledModule, CompiledScript, Dependency, ModuleHost } from "./compile.ts";
import type { ModuleFiles } from "./module-files.ts";
import { NodeModule } from "./node-module.ts";

type Namespace = Record<string, unknown>;

interface Instance {
  readonly namespace: Namespace;
  /** Runs the module once. Returns a promise if it, or a module that it imports, awaits at its top level. */
  evaluate(): Promise<unknown> | undefined;
  /** The result of `require`. */
  exports(): unknown;
}

export class ModuleRegistry {
  readonly #files: ModuleFiles;
  readonly #entry: string | undefined;
  readonly #instances = new Map<string, Instance>();
  #main: object | undefined;

  /** `entry`: the file for which `import.meta.main` is true. */
  constructor(files: ModuleFiles, entry: string | undefined) {
    this.#files = files;
    this.#entry = entry;
  }

  has(file: string): boolean {
    return this.#instances.has(file);
  }

  async import(id: string): Promise<Namespace> {
    await undefined; // as in Node, the importer runs to its end first
    const instance = this.#instance(id);
    await instance.evaluate();
    return instance.namespace;
  }

  require(specifier: string, parent: string): unknown {
    const instance = this.#instance(this.#files.resolve(specifier, { parent, by: "require" }));
    if (instance.evaluate() !== undefined)
      throw new Error(`cannot require ${specifier}, which awaits at its top level; import it`);
    return instance.exports();
  }

  #instance(id: string): Instance {
    const known = this.#instances.get(id);
    if (known !== undefined) return known;
    const loaded = this.#files.load(id);
    if (loaded.format === "module") return this.#link(id, loaded);
    const instance = loaded.format === "shared" ? sharedInstance(loaded.exports) : this.#instantiateScript(id, loaded);
    this.#instances.set(id, instance);
    return instance;
  }

  #instantiateScript(file: string, { run }: CompiledScript): Instance {
    const namespace = newNamespace();
    const require = (specifier: string): unknown => this.require(specifier, file);
    const folder = path.dirname(file);
    const parent = file === this.#entry ? null : {};
    const module = { id: file, filename: file, path: folder, exports: {}, require, parent, children: [], paths: [] };
    if (file === this.#entry) this.#main = module;
    Object.assign(require, NodeModule.createRequire(file), { main: this.#main, cache: {} });
    const evaluate = once(() => {
      run.call(module.exports, this.#hostOf(file), module.exports, require, module, file, folder);
      namespace["default"] = module.exports;
      exportAll(namespace, Object(module.exports));
      return undefined;
    });
    return { namespace, evaluate, exports: () => module.exports };
  }

  #link(file: string, { dependencies, isAsync, bind }: CompiledModule): Instance {
    const [namespace, scope] = [newNamespace(), Object.create(null)];
    const declare = (getters: Record<string, () => unknown>): void => {
      for (const [name, get] of Object.entries(getters))
        Object.defineProperty(namespace, name, { get, enumerable: true });
    };
    const body = bind(scope)({ ...this.#hostOf(file), meta: this.#metaOf(file), export: declare });
    void body.next();
    let linked: (Dependency & { readonly source: Instance })[] = [];
    const exportStars = (): void => {
      for (const { exports, source } of linked) if (exports === "all") exportAll(namespace, source.namespace);
    };
    const evaluate = once(() => {
      const pending = linked.flatMap(({ source }) => source.evaluate() ?? []);
      exportStars(); // CommonJS export names are known only after evaluation
      return pending.length > 0 || isAsync ? Promise.all(pending).then(() => body.next()) : void body.next();
    });
    const instance = { namespace, evaluate, exports: () => requireResult(namespace) };
    this.#instances.set(file, instance); // before its imports, which may lead back to it
    try {
      linked = dependencies.map((each) => ({ ...each, source: this.#instance(this.#resolve(each.specifier, file)) }));
    } catch (error) {
      this.#instances.delete(file);
      throw error;
    }
    for (const { imports, exports, source } of linked) {
      forward(scope, source.namespace, imports);
      if (exports !== "all") forward(namespace, source.namespace, exports);
    }
    exportStars();
    return instance;
  }

  #hostOf(file: string): ModuleHost {
    const load = async (specifier: string): Promise<unknown> =>
      await (specifier.startsWith("data:") ? import(specifier) : this.import(this.#resolve(specifier, file)));
    return { import: (specifier) => load(String(specifier)) };
  }

  #metaOf(file: string): object {
    const url = pathToFileURL(file).href;
    const resolve = (specifier: string): string => {
      if (/^\.{0,2}\//.test(specifier)) return new URL(specifier, url).href;
      const id = this.#resolve(specifier, file);
      return path.isAbsolute(id) ? pathToFileURL(id).href : id;
    };
    return { url, filename: file, dirname: path.dirname(file), main: file === this.#entry, resolve };
  }

  #resolve(specifier: string, parent: string): string {
    return this.#files.resolve(specifier, { parent, by: "import" });
  }
}

function sharedInstance(exports: object): Instance {
  const namespace = newNamespace();
  const isCompiled = types.isModuleNamespaceObject(exports) || "__esModule" in exports;
  namespace["default"] = isCompiled ? Reflect.get(exports, "default") : exports;
  exportAll(namespace, exports);
  return { namespace, evaluate: () => undefined, exports: () => exports };
}

function newNamespace(): Namespace {
  return Object.create(null, { [Symbol.toStringTag]: { value: "Module" } });
}

/** Returns the value that Node's `require` would return for an ES module. */
function requireResult(namespace: Namespace): unknown {
  if ("module.exports" in namespace) return namespace["module.exports"];
  if ("default" in namespace && !("__esModule" in namespace))
    Object.defineProperty(namespace, "__esModule", { value: true });
  return namespace;
}

function forward(target: object, source: object, names: Dependency["imports"]): void {
  for (const [localName, sourceName] of names)
    Object.defineProperty(target, localName, {
      get: () => (sourceName === "*" ? source : Reflect.get(source, sourceName)),
      enumerable: true,
    });
}

function exportAll(namespace: Namespace, source: object): void {
  const names = Object.keys(source).filter((name) => name !== "default" && !(name in namespace));
  forward(
    namespace,
    source,
    names.map((name) => [name, name]),
  );
}

/** Later calls repeat the first one's outcome. A call from within it, as in a cycle of imports, does nothing. */
function once(evaluate: Instance["evaluate"]): Instance["evaluate"] {
  let outcome: { result?: ReturnType<typeof evaluate> } | { error: unknown } | undefined;
  return () => {
    if (outcome === undefined) {
      outcome = {};
      try {
        outcome = { result: evaluate() };
      } catch (error) {
        outcome = { error };
      }
    }
    if ("error" in outcome) throw outcome.error;
    return outcome.result;
  };
}
