// Loads the lmdb package and its native binary, and explains the cause if that fails.
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import type * as Lmdb from "lmdb";
import { messageOf } from "../../../base/index.ts";
import { StorageError } from "../../wal/index.ts";

/** The path of the bundles' own copy of lmdb (scripts/bundle/lmdb.mjs). Undefined when the sources run directly. */
declare const BUNDLED_LMDB: string | undefined;

/** lmdb's types leave out its addon. `onExit` is the listener with which it closes all files when the process exits. */
type LmdbModule = typeof Lmdb & { readonly nativeAddon: { readonly onExit: () => void } };

/** Where the prebuilt binary doesn't load, lmdb's install script compiles one, unless npm skips install scripts. */
const INSTALL_COMMAND = "npm install lmdb@3.5.12";
const COMPILE_COMMAND = "npm explore lmdb -- npm run recompile";

const requireModule = createRequire(import.meta.url);
let lmdb: LmdbModule | undefined;

/** Returns lmdb, loading it on the first call. Throws a StorageError whose single line has the cause and the fix. */
export function loadLmdb(): LmdbModule {
  try {
    lmdb ??= typeof BUNDLED_LMDB === "string" ? loadBundled(BUNDLED_LMDB) : loadInstalled();
    return lmdb;
  } catch (cause) {
    const [reason = ""] = messageOf(cause).split("\n");
    throw new StorageError(`cannot load the binary of lmdb: ${reason}; ${adviceFor(reason)}`, { cause });
  }
}

/** The bundled copy can only use a prebuilt binary. Where that doesn't load, the user may have compiled lmdb. */
function loadBundled(file: string): LmdbModule {
  try {
    return requireModule(file);
  } catch (error) {
    if (!isInstalled()) throw error;
    return loadInstalled();
  }
}

/** Loads lmdb's ES modules, because its CommonJS build fails in a directory whose path contains `%` or `#`. */
function loadInstalled(): LmdbModule {
  return requireModule(fileURLToPath(import.meta.resolve("lmdb")));
}

function isInstalled(): boolean {
  try {
    import.meta.resolve("lmdb");
    return true;
  } catch {
    return false;
  }
}

function adviceFor(reason: string): string {
  const command = isInstalled() ? COMPILE_COMMAND : INSTALL_COMMAND;
  const compile = `compile lmdb in the directory where you installed keelson: ${command}`;
  const hasOldLibraries = /\b(GLIBC|GLIBCXX|CXXABI)_[\d.]+/.test(reason);
  if (hasOldLibraries) return `use the container image or a system with glibc 2.34 or newer, or ${compile}`;
  return `reinstall keelson with its optional dependencies, or ${compile}`;
}
