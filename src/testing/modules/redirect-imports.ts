// Redirects `import()` and `require` to the calling app's module registry, for code that Node loaded itself, such as an
// app's `main` function in the test file.
//
// Each imported file is replaced by a stub that exports `then`. `import()` treats the stub as a promise, so it gets a
// fresh result each time.
import { fileURLToPath } from "node:url";
import { warnOnce } from "../../client/internal/index.ts";
import type { Patches } from "../../lab/engine/index.ts";
import { isKeelsonFile, packageOf } from "../frames.ts";
import type { ModuleRegistry } from "./module-registry.ts";
import { NodeModule } from "./node-module.ts";

const STUB = "#keelson-app";
const IMPORT = "keelson.testing.import";

/** `current` returns the registry of the calling app. */
export function redirectImports(patches: Patches, current: () => ModuleRegistry | undefined): Disposable {
  // When a shared library lazily loads one of its own files, it must get the shared instance.
  const isRedirected = (parent: string): boolean => {
    const registry = current();
    return (
      registry !== undefined && (registry.has(parent) || (!isKeelsonFile(parent) && packageOf(parent) === undefined))
    );
  };
  patches.wrap(
    NodeModule.prototype,
    "require",
    (original) =>
      function (specifier) {
        const parent = Object(this).filename;
        return parent && isRedirected(parent)
          ? current()?.require(String(specifier), parent)
          : original.call(this, specifier);
      },
  );
  patches.define(globalThis, Symbol.for(IMPORT), { value: (url: string) => current()?.import(fileURLToPath(url)) });
  const hooks = NodeModule.registerHooks({
    resolve(specifier, context, next) {
      const resolved = next(specifier, context);
      const { parentURL = "", conditions } = context;
      // The mocks of node:test have a query, and no file of their own.
      const isFile = resolved.url.startsWith("file:") && !resolved.url.includes("?node-test-mock");
      if (!isFile || !parentURL.startsWith("file:") || [...conditions].includes("require")) return resolved;
      if (!isRedirected(fileURLToPath(parentURL)) || isKeelsonFile(fileURLToPath(resolved.url))) return resolved;
      return { url: resolved.url.replace(/(#.*)?$/, STUB), format: "module", importAttributes: {} };
    },
    load(url, context, next) {
      if (!isStub(url)) return next(url, context);
      const file = JSON.stringify(url.slice(0, -STUB.length));
      const imported = `globalThis[Symbol.for("${IMPORT}")]?.(${file}) ?? import(${file})`;
      return {
        format: "module",
        shortCircuit: true,
        source: `export const then = (...all) => (${imported}).then(...all);`,
      };
    },
  });
  return { [Symbol.dispose]: () => hooks.deregister() };
}

/** Whether a URL is that of a stub, and not of the file that it replaces. */
export function isStub(url: string): boolean {
  return url.endsWith(STUB);
}

/**
 * Warns if `main` imports modules under Vitest or Jest, which load imports themselves and so bypass the redirection.
 */
export function warnOfSharedImports(main: (...args: never[]) => unknown): void {
  const isJest = process.env["JEST_WORKER_ID"] !== undefined;
  if (!(isJest ? /\b(import|require)\(/ : /__vite_ssr_dynamic_import__/).test(String(main))) return;
  warnOnce(
    `keelson/testing: under ${isJest ? "Jest" : "Vitest"}, all apps share the modules that their main imports`,
    () => ", which can hide a race; give sim.app an entry file instead",
  );
}
