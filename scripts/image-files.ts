// Collects the files of the container image. deploy/Containerfile runs it in the base image, after the bundler.
//
//   node scripts/image-files.ts DIRECTORY     writes DIRECTORY/root, the root file system, and DIRECTORY/state, the user's part of /var/lib
import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, globSync, mkdirSync, readFileSync, realpathSync, writeFileSync } from "node:fs";
import path from "node:path";

const SOURCE = path.dirname(import.meta.dirname);
const NODE = "/usr/local/bin/node";
const PACKAGE = "/opt/keelson";

const PACKAGE_FILES = [
  "package.json",
  "LICENSE",
  "configs",
  "docs",
  "dist/programs",
  "dist/site",
  "dist/LICENSES.txt",
  "dist/keelson.cdx.json",
];
/** Packages with native addons. */
const NATIVE_PACKAGES = ["@node-rs/bcrypt", "node-unix-socket"];
/** Matches a dependency's runtime files and license. C sources, types and other platforms' binaries are omitted. */
const DEPENDENCY_FILE = /\.(js|cjs|mjs|json)$|^(licen[cs]e|notice|copying|copyright)/i;
/** The Debian packages of the shared libraries. */
const SYSTEM_PACKAGES = ["libatomic1", "libc6", "libgcc-s1", "libstdc++6"];

const [directory] = process.argv.slice(2);
if (directory === undefined) throw new Error("usage: image-files.ts DIRECTORY");
const root = path.resolve(directory, "root");

addNode();
addPackage();
await addNativeCode();
addSystemPackageRecords();
addSystemFiles();
mkdirSync(path.join(directory, "state", "keelson"), { recursive: true });

function addNode(): void {
  copy(process.execPath, NODE);
  copy(path.join(process.execPath, "../../LICENSE"), "/usr/share/doc/node/LICENSE");
}

function addPackage(): void {
  for (const file of [...PACKAGE_FILES, ...dependencyFiles()]) copy(path.join(SOURCE, file), path.join(PACKAGE, file));
  // A clone that was made under a strict umask has files that the image's user couldn't read.
  for (const entry of globSync(`${root}${PACKAGE}/**`, { withFileTypes: true }))
    chmodSync(path.join(entry.parentPath, entry.name), entry.isDirectory() ? 0o755 : 0o644);
  // bin/keelson is a shell script.
  write("/usr/local/bin/keelson", `#!${NODE}\nimport "${PACKAGE}/dist/programs/keelson.mjs";\n`, 0o755);
}

/** The files of the native packages and of their dependencies. All other packages are bundled. */
function dependencyFiles(): readonly string[] {
  const selector = NATIVE_PACKAGES.map((name) => `[name="${name}"], [name="${name}"] *`).join(", ");
  const found = execFileSync("npm", ["query", selector], { cwd: SOURCE, encoding: "utf8" });
  const patterns = (JSON.parse(found) as readonly { location: string }[]).map(({ location }) => `${location}/**`);
  return globSync(patterns, { cwd: SOURCE }).filter((file) => DEPENDENCY_FILE.test(path.basename(file)));
}

/**
 * Loads the addons, and copies every shared object that is then mapped. This selects exactly this platform's binaries
 * and their libraries.
 */
async function addNativeCode(): Promise<void> {
  for (const name of NATIVE_PACKAGES) await import(name);
  const { sharedObjects } = process.report.getReport() as { sharedObjects: readonly string[] };
  // The kernel's vDSO has a name, but no file.
  for (const file of sharedObjects.filter((name) => path.isAbsolute(name)))
    copy(file, file.startsWith(`${SOURCE}/`) ? path.join(PACKAGE, path.relative(SOURCE, file)) : file);
}

/** Adds the system libraries' licenses and versions. The versions identify the sources, and scanners read them. */
function addSystemPackageRecords(): void {
  const records = readFileSync("/var/lib/dpkg/status", "utf8").split("\n\n");
  for (const name of SYSTEM_PACKAGES) {
    const record = records.find((text) => text.startsWith(`Package: ${name}\n`));
    if (record === undefined) throw new Error(`the base image has no Debian package ${name}`);
    write(`/var/lib/dpkg/status.d/${name}`, `${record}\n`);
    copy(`/usr/share/doc/${name}/copyright`);
  }
  for (const file of [...globSync("/usr/share/common-licenses/*"), "/etc/os-release", "/etc/debian_version"])
    copy(file);
}

function addSystemFiles(): void {
  write("/etc/passwd", "root:x:0:0::/:/sbin/nologin\nkeelson:x:65532:65532::/var/lib/keelson:/sbin/nologin\n");
  write("/etc/group", "root:x:0:\nkeelson:x:65532:\n");
  write("/etc/nsswitch.conf", "hosts: files dns\n");
  mkdirSync(path.join(root, "tmp"));
  chmodSync(path.join(root, "tmp"), 0o1777);
}

function copy(from: string, to = from): void {
  cpSync(realpathSync(from), path.join(root, to), { recursive: true });
}

function write(file: string, text: string, mode = 0o644): void {
  mkdirSync(path.dirname(path.join(root, file)), { recursive: true });
  writeFileSync(path.join(root, file), text, { mode });
}
