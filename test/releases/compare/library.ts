// Loads the public entry points of a built package through its export map, as an application does.
import { createRequire } from "node:module";
import path from "node:path";

export interface Library {
  readonly keelson: typeof import("../../../src/index.ts");
  readonly "keelson/embedded": typeof import("../../../src/embedded/index.ts");
  readonly "keelson/testing": typeof import("../../../src/testing/index.ts");
}

export function loadEntryPoint<Name extends keyof Library>(directory: string, name: Name): Promise<Library[Name]> {
  return import(createRequire(path.join(directory, "package.json")).resolve(name));
}
