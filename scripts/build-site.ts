// `npm run site`: builds the pages of web/ as static files in dist/site/. With --if-stale, only if a source has
// changed.
//
// The pages work from any web host, from a sub-path, and from file://, where browsers block module scripts, worker
// files and font files. So each page is one classic script, a worker is text inside it, and the fonts are in the style
// sheet.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type BuildOptions, build, type OnLoadResult, type Plugin } from "esbuild";
import { switches } from "../web/playground/bugs/planted-bugs.ts";
import { buildAndStamp, isCurrent } from "./build-stamp.mjs";
import { withoutUnusedReexports } from "./bundle/unused-reexports.mjs";

const root = path.dirname(import.meta.dirname);
const web = path.join(root, "web");
const site = path.join(root, "dist", "site");

const { version } = JSON.parse(readFileSync(path.join(root, "package.json"), "utf8"));

const options: BuildOptions = {
  absWorkingDir: web,
  bundle: true,
  minify: true,
  format: "iife",
  platform: "browser",
  target: ["chrome123", "firefox120", "safari17.5"],
  jsx: "automatic",
  jsxImportSource: "preact",
  loader: { ".woff2": "dataurl", ".gz": "binary" },
  define: { KEELSON_VERSION: JSON.stringify(version) },
  legalComments: "none",
  logLevel: "warning",
};

/**
 * Patches the switchable bugs of the "Break it" feature into the playground's simulator. All other code is built
 * unmodified.
 */
const plantedBugs: Plugin = {
  name: "planted-bugs",
  setup({ onLoad }) {
    const patches = Map.groupBy(switches, ({ file }) => path.join(root, file));
    onLoad({ filter: /[\\/]src[\\/](?:raft|lab[\\/]simulator)[\\/].*\.ts$/ }, ({ path: file }) => {
      const own = patches.get(file);
      if (own === undefined) return undefined;
      let contents = readFileSync(file, "utf8");
      for (const { find, replace } of own) {
        if (contents.split(find).length !== 2) throw new Error(`${file} doesn't contain exactly once: ${find}`);
        contents = contents.replace(find, () => replace);
      }
      return { contents, loader: "ts" };
    });
  },
};

/** Stubs out zod's JSON Schema export, which the playground never uses, to reduce the download size. */
const withoutJsonSchema: Plugin = {
  name: "without-json-schema",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /core\/to-json-schema\.js$/ }, ({ path: asked, importer }) =>
      path.basename(importer) === "schemas.js" ? { path: asked, namespace: "json-schema" } : undefined,
    );
    onLoad({ filter: /./, namespace: "json-schema" }, () => ({
      contents: `const absent = () => () => { throw new Error("this page was built without JSON Schema"); };
        export { absent as createStandardJSONSchemaMethod, absent as createToJSONSchemaMethod };`,
    }));
    // Only those methods call the processors. Keep `aggregateChecks`, which other schema properties also use.
    onResolve({ filter: /core\/json-schema-processors\.js$/ }, ({ path: asked, importer, resolveDir }) =>
      path.basename(importer) === "schemas.js"
        ? { path: path.join(resolveDir, asked), namespace: "processors" }
        : undefined,
    );
    onLoad({ filter: /./, namespace: "processors" }, ({ path: file }) => ({
      contents: `export { aggregateChecks } from ${JSON.stringify(file)};`,
      resolveDir: root,
    }));
  },
};

/** Matches the methods of zod's strings that check a format, such as `email` and `uuid`. */
const STRING_FORMAT_METHODS = /(?<=\$constructor\("ZodString",[^}]*\}, \{).*?(?=\n\}\);)/s;

/**
 * zod imports its utilities through a re-exported namespace, from which esbuild cannot remove unused functions. Nor can
 * esbuild remove the string formats, which scenario files don't use, or the schema compiler, which the page disables.
 */
const withoutUnusedZodUtilities: Plugin = {
  name: "without-unused-zod-utilities",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]zod[\\/]v4[\\/]classic[\\/]schemas\.js$/ }, ({ path: file }) => ({
      contents: readFileSync(file, "utf8")
        .replace('import { util } from "../core/index.js"', 'import * as util from "../core/util.js"')
        .replace(STRING_FORMAT_METHODS, "")
        .replace("core.$ZodObjectJIT.init", "core.$ZodObject.init")
        .replaceAll("core.util.", "util."),
    }));
  },
};

/** Omits the rule descriptions of the `full` and `join` systems, which have no scenarios for the playground to run. */
const withoutOtherRules: Plugin = {
  name: "without-other-rules",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]src[\\/]lab[\\/]rules[\\/](?:full|join|transport)\.ts$/ }, ({ path: file }) => ({
      contents: `export const ${path.basename(file, ".ts").toUpperCase()}_RULES = {};`,
    }));
  },
};

/** The playground checks only histories of keys, so it doesn't need the checker's models of queues and sets. */
const withoutCollectionModels: Plugin = {
  name: "without-collection-models",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]src[\\/]lab[\\/]checker[\\/]models[\\/](?:queue|set)\.ts$/ }, ({ path: file }) => {
      const name = `${path.basename(file, ".ts")}Model`;
      return { contents: `export function ${name}() { throw new Error("this page was built without ${name}"); }` };
    });
  },
};

/**
 * The modules that the playground's simulator imports, but never calls: no scenario takes a backup, and the playground
 * generates no random faults and runs no liveness phase.
 */
const UNCALLED_MODULES = [
  "db/mvcc/backup.ts",
  "db/auth/backup.ts",
  "lab/simulator/liveness.ts",
  "lab/simulator/database/database-chaos.ts",
  "lab/simulator/database/lagging-follower.ts",
  "lab/simulator/database/catch-up.ts",
  "lab/simulator/database/quiesce.ts",
].map((file) => path.join(root, "src", file));

const withoutUncalledModules: Plugin = {
  name: "without-uncalled-modules",
  setup({ onLoad }) {
    onLoad({ filter: /[\\/]src[\\/].*\.ts$/ }, ({ path: file }) => {
      if (!UNCALLED_MODULES.includes(file)) return undefined;
      const names = readFileSync(file, "utf8").match(/(?<=^export (?:function\*?|class) )\w+/gm) ?? [];
      return {
        contents: `function absent() { throw new Error("this page was built without ${path.basename(file)}"); }
          export { ${names.map((name) => `absent as ${name}`).join(", ")} };`,
      };
    });
  },
};

const PLAYGROUND_WORKER = path.join(web, "playground", "worker.ts");

/**
 * `import { script } from "./file.ts?script"` gives the bundled file as text, and `import { style } from
 * "./file.css?style"` a style sheet.
 */
const fileText: Plugin = {
  name: "file-text",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /\?(?:script|style)$/ }, ({ path: asked, resolveDir }) => ({
      path: path.join(resolveDir, asked.replace(/\?.*$/, "")),
      namespace: asked.replace(/^.*\?/, ""),
    }));
    onLoad({ filter: /./, namespace: "script" }, (file) => textOf("script", file));
    onLoad({ filter: /./, namespace: "style" }, (file) => textOf("style", file));
    const textOf = async (name: string, { path: file }: { readonly path: string }): Promise<OnLoadResult> => {
      const plugins =
        file === PLAYGROUND_WORKER
          ? [plantedBugs, withoutJsonSchema, withoutUnusedZodUtilities, withoutUncalledModules, withoutUnusedReexports]
          : [];
      const { outputFiles, metafile } = await build({
        ...options,
        entryPoints: [file],
        write: false,
        metafile: true,
        plugins,
      });
      const watchFiles = Object.keys(metafile.inputs).map((input) => path.resolve(web, input));
      return { contents: `export const ${name} = ${JSON.stringify(outputFiles[0]?.text)};`, loader: "js", watchFiles };
    };
  },
};

/**
 * The trace viewer can save a copy of itself together with a trace. Wrapping its script in a named function lets the
 * script read its own source, even on file://.
 */
const SELF = "function keelsonPage(){";

/** Builds all pages. Throws on a compile error, whose location esbuild has already printed. */
export async function buildSite({ outDirectory = site } = {}): Promise<void> {
  const bundle = async (entryPoints: Record<string, string>, ...own: Plugin[]) => {
    const plugins = [fileText, ...own, withoutUnusedReexports];
    return (await build({ ...options, entryPoints, outdir: outDirectory, write: false, plugins })).outputFiles;
  };
  const bundles = await Promise.all([
    bundle({ playground: "playground/main.tsx" }, withoutOtherRules, withoutCollectionModels),
    bundle({ trace: "trace/main.tsx", cluster: "cluster/main.tsx", style: "shared/theme.css" }),
  ]);
  mkdirSync(outDirectory, { recursive: true });
  for (const { path: file, text, contents } of bundles.flat()) {
    const isTrace = path.basename(file) === "trace.js";
    replaceFile(file, isTrace ? Buffer.from(`(${SELF}${text}})();\n`) : contents);
  }
  for (const page of ["index.html", "trace.html", "cluster.html"]) {
    replaceFile(path.join(outDirectory, page), readFileSync(path.join(web, page)));
  }
}

/** Atomic, because another process may be serving or building the site. */
function replaceFile(file: string, contents: Uint8Array): void {
  const unfinished = `${file}.${process.pid}`;
  writeFileSync(unfinished, contents);
  renameSync(unfinished, file);
}

if (import.meta.main && !(process.argv.includes("--if-stale") && isCurrent("site")))
  await buildAndStamp("site", path.join(site, "cluster.html"), () => buildSite());
