// Paths in this repository.
import path from "node:path";

export const ROOT = path.resolve(import.meta.dirname, "../..");

/** The launcher of the command line, as users run it. */
export const KEELSON = path.join(ROOT, "bin", "keelson");
