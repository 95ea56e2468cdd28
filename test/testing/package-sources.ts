// Import this for its effect: the package's entries, such as "keelson/testing", resolve to the sources. So examples run
// without a build.
import { registerHooks } from "node:module";
import path from "node:path";
import { ROOT } from "../support/repository.ts";

const SOURCES = new Map([
  ["keelson", path.join(ROOT, "src", "index.ts")],
  ["keelson/embedded", path.join(ROOT, "src", "embedded", "index.ts")],
  ["keelson/testing", path.join(ROOT, "src", "testing", "index.ts")],
]);

registerHooks({ resolve: (specifier, context, next) => next(SOURCES.get(specifier) ?? specifier, context) });
