// A loader hook that patches modules in this thread only. The shipped code has no hooks for injected bugs.
import { readFileSync } from "node:fs";
import { registerHooks } from "node:module";
import path from "node:path";
import { pathToFileURL } from "node:url";
import type { Patch } from "./planted-bug.ts";

const root = path.resolve(import.meta.dirname, "../..");

/** Applies all patches of this file to its text. Throws unless each patch matches exactly once. */
export function patchText(file: string, text: string, patches: readonly Patch[]): string {
  let patched = text;
  for (const { find, replace } of patches.filter((patch) => patch.file === file)) {
    const parts = patched.split(find);
    if (parts.length !== 2) {
      throw new Error(`${file} has ${parts.length - 1} matches instead of one for the text to patch: ${find}`);
    }
    patched = parts.join(replace);
  }
  return patched;
}

/** The text of a file, whose path is relative to the project's root. */
export function readSource(file: string): string {
  return readFileSync(path.join(root, file), "utf8");
}

/** The patched sources by URL. Throws like patchText. */
export function patchedSources(patches: readonly Patch[]): Map<string, string> {
  const files = [...new Set(patches.map((patch) => patch.file))];
  return new Map(
    files.map((file) => [pathToFileURL(path.join(root, file)).href, patchText(file, readSource(file), patches)]),
  );
}

/** Patches the modules that this thread loads from now on. Call it before the first import of a patched file. */
export function patchModules(patches: readonly Patch[]): void {
  const sources = patchedSources(patches);
  registerHooks({
    load(url, context, nextLoad) {
      const source = sources.get(url);
      return source === undefined
        ? nextLoad(url, context)
        : { format: "module-typescript", source, shortCircuit: true };
    },
  });
}
