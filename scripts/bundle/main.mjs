// Bundles what runs into few files: Node takes longer to load hundreds of small ones than to do all that a short command does.
//
//   node scripts/bundle/main.mjs           for the package (`npm run build`): dist/library, dist/programs, and the licenses of what they hold
//   node scripts/bundle/main.mjs --clone   for this clone: the programs only. bin/run-with-node.sh runs them until a source changes
//
// Plain JavaScript for Node 18, because npm may run it under the user's Node.
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, statSync, utimesSync, writeFileSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";
import { jsonDescriptors, withoutImportsOfNode } from "./faster-start.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));

/** Names stay as they are, and each file says which source a part comes from: that is what stack traces show. */
const OPTIONS = {
  absWorkingDir: root,
  bundle: true,
  splitting: true,
  format: "esm",
  platform: "node",
  target: "node24",
  legalComments: "none",
  metafile: true,
  plugins: [jsonDescriptors],
  logLevel: "warning",
};

/** What programs import. */
function bundleLibrary(directory) {
  const entryPoints = ["src/index.ts", "src/raft/index.ts", "src/lab/checker/index.ts"];
  return build({ ...OPTIONS, entryPoints, outbase: "src", outdir: directory });
}

/** What runs: the command line, the replica of the course, and a worker of `keelson simulate`. Commands load their parts when they need them. */
async function bundlePrograms(directory) {
  const result = await build({
    ...OPTIONS,
    entryPoints: {
      keelson: "src/cli/main.ts",
      "3700kvstore": "src/course/replica/main.ts",
      worker: "src/lab/campaign/worker.ts",
    },
    outdir: directory,
    // Below node_modules no package.json says that these are modules.
    outExtension: { ".js": ".mjs" },
    // They have native code.
    external: ["lmdb", "@node-rs/bcrypt", "node-unix-socket"],
    // ws would use native code if it were there.
    define: { "process.env.WS_NO_BUFFER_UTIL": "'1'", "process.env.WS_NO_UTF_8_VALIDATE": "'1'" },
    // For packages that are no modules yet.
    banner: { js: "const require = globalThis.process.getBuiltinModule;" },
    write: false,
  });
  mkdirSync(directory, { recursive: true });
  for (const { path: file, text } of result.outputFiles) writeFileSync(file, withoutImportsOfNode(text));
  return result;
}

/** The licenses of the packages that were bundled, as most of them demand. */
function licensesOf(results) {
  const files = results.flatMap(({ metafile }) => Object.keys(metafile.inputs));
  const byFolder = new Map();
  for (const file of new Set(files)) {
    const folder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (folder !== undefined) byFolder.set(folder, [...(byFolder.get(folder) ?? []), file]);
  }
  const texts = [...byFolder].sort().map(([folder, bundled]) => {
    const { name, version, license } = JSON.parse(read(folder, "package.json"));
    const files = readdirSync(path.join(root, folder)).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
    // Some have it at the head of each file only.
    const notices =
      files.length > 0 ? files.map((file) => read(folder, file)) : bundled.map((file) => headOf(read(file)));
    return [`${name} ${version} (${license})`, ...new Set(notices.map((notice) => notice.trim()))].join("\n\n");
  });
  return `The files in library/ and programs/ hold parts of these packages.\n\n${texts.join(`\n\n${"-".repeat(80)}\n\n`)}\n`;
}

const read = (...names) => readFileSync(path.join(root, ...names), "utf8");
const headOf = (text) => /^(?:\/\/.*\n)*/.exec(text)[0];

async function bundlePackage() {
  const dist = path.join(root, "dist");
  const results = [await bundleLibrary(path.join(dist, "library")), await bundlePrograms(path.join(dist, "programs"))];
  writeFileSync(path.join(dist, "LICENSES.txt"), licensesOf(results));
}

/** How long a bundle is kept that another one has replaced: a running server still loads parts of it. */
const KEPT_MS = 86_400_000;

/** Several may do this at the same time, and sources may change meanwhile: the file that names the bundle is replaced last, and has the time of the beginning. */
async function bundleClone() {
  const packages = path.join(root, "node_modules");
  const began = new Date();
  const name = `.keelson-bundle-${began.getTime()}-${process.pid}`;
  for (const old of readdirSync(packages).filter((file) => file.startsWith(".keelson-bundle-"))) {
    if (Date.now() - statSync(path.join(packages, old)).mtimeMs > KEPT_MS)
      rmSync(path.join(packages, old), { recursive: true, force: true });
  }
  await bundlePrograms(path.join(packages, name));
  const stamp = path.join(packages, name, "stamp");
  writeFileSync(stamp, `${statSync(path.join(root, "src")).ino} ${name}\n`);
  utimesSync(stamp, began, began);
  renameSync(stamp, path.join(packages, ".keelson-bundle"));
}

await (process.argv.includes("--clone") ? bundleClone() : bundlePackage());
