// Installations from the sources with the real npm: a ZIP download under difficult conditions, and a git URL.
import assert from "node:assert/strict";
import { existsSync, globSync, mkdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { env, run } from "./support/installed-package.ts";
import { ROOT } from "./support/repository.ts";
import { runProgram } from "./support/run-program.ts";
import { temporaryDirectory } from "./support/temporary-directory.ts";

const TIMEOUT_MS = 900_000;
const MEMORY_KIB = 4 * 1024 * 1024;

/** The tools of this clone are not on a user's PATH. */
const USER_PATH = env.PATH.split(path.delimiter)
  .filter((directory) => !directory.includes("node_modules"))
  .join(path.delimiter);

/** Copies the working tree without .git and without file modes, as some tools extract a ZIP archive. */
function copySources(target: string): void {
  const files = run("git", ["ls-files", "-z", "--cached", "--others", "--exclude-standard"], ROOT).split("\0");
  for (const file of files) {
    if (file === "" || !existsSync(path.join(ROOT, file))) continue;
    mkdirSync(path.dirname(path.join(target, file)), { recursive: true });
    writeFileSync(path.join(target, file), readFileSync(path.join(ROOT, file)));
  }
}

/** Runs a shell command as a user would, and returns its stdout. */
async function shell(command: string, cwd: string): Promise<string> {
  const userEnv = { ...env, PATH: USER_PATH, npm_config_prefer_offline: "true" };
  const options = { cwd, env: userEnv, inheritsEnv: false, timeoutMs: TIMEOUT_MS };
  const { status, stdout, stderr } = await runProgram("sh", ["-c", command], options);
  assert.equal(status, 0, `${command}\n${stdout}${stderr}`);
  return stdout;
}

test("a ZIP download works with 4 GiB, without install scripts, and with % and # in its path", {
  timeout: TIMEOUT_MS,
}, async () => {
  const download = path.join(temporaryDirectory(), "C# 100% feature%2Flogin");
  copySources(download);
  const conditions = `ulimit -d ${MEMORY_KIB} && export npm_config_ignore_scripts=true`;
  // The quick tier includes `npm start` with a put and a get, and a run of the course's replica.
  const output = await shell(`${conditions} && npm test`, download);
  assert.match(output, /^quick tier passed .* 0 skipped/m);
  assert.match(await shell(`${conditions} && npm run check`, download), /^ok +dead code/m);
});

test("npm run build works as the first command in a fresh clone", { timeout: TIMEOUT_MS }, async () => {
  const clone = temporaryDirectory();
  copySources(clone);
  await shell("npm run build", clone);
  assert.ok(existsSync(path.join(clone, "dist/site/cluster.html")));
});

test("an installation from a git URL works, and adds no Node binary", { timeout: TIMEOUT_MS }, async () => {
  const repository = temporaryDirectory();
  copySources(repository);
  await shell("git init && git add . && git -c user.name=test -c user.email=test@example.com commit -m a", repository);
  const project = temporaryDirectory();
  writeFileSync(path.join(project, "package.json"), "{}");
  await shell(`npm_config_allow_git=root npm install 'git+${pathToFileURL(repository)}'`, project);

  const program = `import { open } from "keelson/embedded";
    await using db = await open({ dir: "data" });
    await db.put("greeting", "hello");
    console.log((await db.getKey("greeting")).text);`;
  assert.equal(run("node", ["--input-type=module", "--eval", program], project), "hello\n");
  const namedNode = globSync("node_modules/{.bin,**}/node", { cwd: project });
  const binaries = namedNode.filter((name) => statSync(path.join(project, name)).isFile());
  assert.deepEqual(binaries, []);
});
