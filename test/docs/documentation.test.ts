// Checks that the README and the manual agree with the repository: messages, links, file names and packages.
import assert from "node:assert/strict";
import { existsSync, globSync, readFileSync, statSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { REFERENCE_PAGES } from "../../scripts/reference-pages.ts";

const root = path.resolve(import.meta.dirname, "../..");
const read = (file: string): string => readFileSync(path.join(root, file), "utf8");
const pages = globSync(["*.md", "docs/**/*.md"], { cwd: root });

/** The text between a second-level `heading` and the next one. Fails if the page has no such heading. */
function sectionOf(page: string, heading: string): string {
  const [, rest] = page.split(`\n${heading}\n`);
  assert.ok(rest !== undefined, `no heading "${heading}"`);
  const [section = ""] = rest.split("\n## ");
  return section;
}

/** The rows of the table that follows `heading`, as cells. */
function tableAfter(page: string, heading: string): string[][] {
  const section = sectionOf(page, heading);
  const rows = section.split("\n").filter((line) => line.startsWith("|"));
  return rows.map((row) =>
    row
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.replaceAll("*", "").trim()),
  );
}

/** Checks that the source files contain each message that `text` quotes as bold code. "..." marks a variable part. */
function assertMessagesExist(text: string, files: readonly string[]): void {
  const source = files.map(read).join("\n");
  const messages = [...text.matchAll(/\*\*`([^`]+)`\*\*/g)].map(([, message = ""]) => message);
  assert.notEqual(messages.length, 0, "the text quotes no message");
  for (const part of messages.flatMap((message) => message.split("...")))
    assert.ok(source.includes(part.trim()), `no message has "${part.trim()}"`);
}

test("the messages that the troubleshooting page explains exist in the source code", () => {
  const files = globSync("src/**/*.ts", { cwd: root, exclude: (file) => file.endsWith(".test.ts") });
  assertMessagesExist(read("docs/operate/troubleshooting.md"), files);
});

test("the documented reasons why a member waits to join exist in the startup code", () => {
  const starts = ["auto-start", "open-data", "replacement"].map((name) => `src/server/start/${name}.ts`);
  const section = sectionOf(read("docs/operate/troubleshooting.md"), "## A member waits to join");
  assertMessagesExist(section, [...starts, "src/db/join/admission.ts"]);
});

/** The anchor that GitHub makes of a heading. */
function anchorOf(heading: string): string {
  return heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
    .replaceAll(" ", "-");
}

function anchorsIn(page: string): string[] {
  return [...read(page).matchAll(/^#+ (.*)$/gm)].map(([, heading = ""]) => anchorOf(heading));
}

test("every link in the manual points to a packaged file and an existing heading", () => {
  const shipped = ["README.md", "LICENSE", ...JSON.parse(read("package.json")).files];
  for (const page of pages) {
    const text = read(page).replaceAll(/```.*?```/gs, "");
    for (const [, target = ""] of text.matchAll(/\]\(([^)\s]+)\)/g)) {
      if (/^https?:/.test(target)) continue;
      const [file = "", anchor] = target.split("#");
      const linked = file === "" ? page : path.join(path.dirname(page), file);
      assert.ok(existsSync(path.join(root, linked)), `${page} links to ${target}`);
      // These pages are written for a clone of the repository, so they may also link to the sources.
      const clonePages = ["README.md", "CONTRIBUTING.md", "docs/course/course.md", "docs/internals/testing.md"];
      const available = clonePages.includes(page) ? [...shipped, "src", "test"] : shipped;
      assert.ok(available.includes(linked.split("/")[0]), `${page} links to ${target}, which the package lacks`);
      if (anchor === undefined) continue;
      assert.ok(anchorsIn(linked).includes(anchor), `${page} links to ${target}, which has no such heading`);
    }
  }
});

/** Finds paths such as docs/start.md#anchor and calls of `manualPage`. Ignores URLs, which belong to other projects. */
function manualReferencesIn(text: string): string[] {
  const paths = text.replaceAll(/https?:\/\/\S+/g, "").match(/\bdocs\/[\w./-]*\w(#[\w-]+)?/g) ?? [];
  const calls = [...text.matchAll(/\bmanualPage\("([^"]+)"\)(?:\}(#[\w-]+))?/g)];
  return [...paths, ...calls.map(([, name, anchor = ""]) => `docs/${name}.md${anchor}`)];
}

test("every manual page and anchor that the code, deployment files and examples mention exists", () => {
  const references = globSync("{src,web,deploy,bin,examples}/**", { cwd: root, exclude: ["**/node_modules"] })
    .filter((file) => statSync(path.join(root, file)).isFile())
    .flatMap((file) => manualReferencesIn(read(file)).map((target) => ({ file, target })));
  assert.notEqual(references.length, 0, "no file refers to the manual");
  const broken = references.filter(({ target }) => {
    const [page = "", anchor] = target.split("#");
    if (!existsSync(path.join(root, page))) return true;
    return anchor !== undefined && !anchorsIn(page).includes(anchor);
  });
  assert.deepEqual(broken, []);
});

test("the manual's index links to every page", () => {
  const others = globSync("**/*.md", { cwd: path.join(root, "docs"), exclude: ["README.md"] });
  assert.deepEqual(
    others.filter((page) => !read("docs/README.md").includes(`](${page})`)),
    [],
  );
});

test("the generated reference pages are up to date", () => {
  for (const [file, text] of REFERENCE_PAGES) assert.ok(read(file) === text, `${file} is outdated; run npm run fix`);
});

test("the client reference describes the options of elect and once, which differ from those of lock", () => {
  const entries = read("docs/reference/client-api.md").split(/^- /m);
  for (const method of ["elect", "once"]) {
    const entry = entries.find((text) => text.startsWith(`\`client.${method}<`)) ?? "";
    for (const option of ["ttlSeconds", "signal"]) assert.ok(entry.includes(`- \`${option}?`), `${method}: ${option}`);
  }
});

test("the metrics reference names exactly the metrics that Keelson adds to etcd's", () => {
  const files = globSync("src/server/**/*.ts", { cwd: root, exclude: (file) => file.endsWith(".test.ts") });
  const source = files.map(read).join("\n");
  const exported = new Set(source.match(/(?<=")keelson_\w+(?=")/g));
  assert.ok(exported.has("keelson_version"));
  assert.deepEqual(new Set(read("docs/reference/metrics.md").match(/\bkeelson_\w+/g)), exported);
});

test("every source file that the manual mentions exists", () => {
  const files = globSync(["src/**/*.ts", "test/**/*.ts", "scripts/**", "examples/**"], { cwd: root });
  for (const page of pages.filter((name) => name !== "CHANGELOG.md")) {
    const named = read(page)
      .replaceAll(/```.*?```/gs, "")
      .matchAll(/`([\w./-]+\.m?ts)`/g);
    for (const [, name = ""] of named)
      assert.ok(
        files.some((file) => `/${file}`.endsWith(`/${name}`)),
        `${page} names ${name}`,
      );
  }
});

test("the functions that ARCHITECTURE.md names are in their files", () => {
  const named = [...read("ARCHITECTURE.md").matchAll(/`([\w./-]+\.ts)`((?: `\w+`)+)/g)];
  assert.notEqual(named.length, 0, "ARCHITECTURE.md names no function");
  for (const [, file = "", names = ""] of named) {
    const source = read(`src/${file}`);
    for (const name of names.match(/\w+/g) ?? []) {
      assert.match(source, new RegExp(`^ *(export |async |function\\*? |\\*)*${name}[(<]`, "m"), `${name} in ${file}`);
    }
  }
});

test("the dependency tables give a reason for exactly the packages of each package.json", () => {
  for (const [headings, file, field] of [
    [["## Installed with Keelson"], "package.json", "dependencies"],
    [["## Bundled into Keelson", "## For development"], "package.json", "devDependencies"],
    [["## For the test of `keelson/testing`"], "test/testing/runners/package.json", "devDependencies"],
    [["## For the test of `keelson/embedded`"], "test/embedded/consumers/package.json", "devDependencies"],
  ] as const) {
    const packages = JSON.parse(read(file)) as Readonly<Record<string, Readonly<Record<string, string>>>>;
    const page = file === "package.json" ? "docs/internals/dependencies.md" : `${path.dirname(file)}/README.md`;
    const rows = headings.flatMap((heading) => tableAfter(read(page), heading).slice(2));
    assert.deepEqual(rows.map(([name]) => name).sort(), Object.keys(packages[field] ?? {}).sort());
    for (const [name, reason] of rows) assert.notEqual(reason, "", name);
  }
});

test("each folder of test/ mirrors a source folder, or is explained in test/README.md", () => {
  const page = read("test/README.md");
  const isExplained = (folder: string): boolean =>
    [folder, `src/${folder}`].some((one) => existsSync(path.join(root, one))) || page.includes(`\`test/${folder}/\``);
  const folders = globSync("*/", { cwd: path.join(root, "test") });
  assert.ok(folders.includes("raft"));
  assert.deepEqual(
    folders.filter((folder) => !isExplained(folder)),
    [],
  );
});
