// `--help` of every command: everything in it is described, its examples are valid, and it names only pages that the
// package ships.
import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { Command } from "commander";
import { messageOf } from "../base/index.ts";
import { loadConfig } from "../server/index.ts";
import { COMMAND_GROUPS } from "./command-groups.ts";
import { PACKAGE_ROOT } from "./package.ts";
import { programFor } from "./program.ts";

const { files } = JSON.parse(readFileSync(path.join(PACKAGE_ROOT, "package.json"), "utf8")) as { files: string[] };

/** Returns the command at the path `names`, and all its subcommands. */
async function commandsAt(names: readonly string[]): Promise<readonly Command[]> {
  let command = await programFor(names);
  for (const name of names) command = command.commands.find((child) => child.name() === name) ?? assert.fail(name);
  const below = await Promise.all(command.commands.map((child) => commandsAt([...names, child.name()])));
  return [command, ...below.flat()];
}

/** Returns the help text without line wrapping, so that each flag is on one line. */
function helpOf(command: Command): string {
  let text = "";
  command.configureOutput({
    getOutHelpWidth: () => Number.POSITIVE_INFINITY,
    writeOut: (part) => {
      text += part;
    },
  });
  command.outputHelp();
  return text;
}

function checkDescriptions(command: Command): void {
  const name = command.name();
  assert.match(command.description(), /^[A-Z].*\.$/s, `${name} has a description in sentences`);
  assert.notEqual(command.summary(), "", `${name} has a summary`);
  for (const one of [...command.options, ...command.registeredArguments])
    assert.ok(one.description !== "" && one.description !== one.name(), `${name}: ${one.name()} has a description`);
}

function checkDefaults(help: string): void {
  for (const line of help.split("\n").filter((one) => /^ +-/.test(one))) {
    assert.ok(line.split(/default:/).length <= 2, `one default: ${line}`);
    assert.doesNotMatch(line, /\((the )?default\)|default: (default|undefined|null)\b|\) \((?!choices|default: )/);
    const [, description = "", fallback] = /^(.*) \(default: (\d{2,})\)$/.exec(line) ?? [];
    assert.ok(fallback === undefined || !description.endsWith(fallback), `the default appears once: ${line}`);
  }
}

function checkPages(help: string): void {
  for (const [page] of help.matchAll(/\S+\.md\b/g)) {
    assert.ok(existsSync(page), `${page} does not exist`);
    const [folder = ""] = path.relative(PACKAGE_ROOT, path.resolve(page)).split(path.sep);
    assert.ok(files.includes(folder), `${page} is not in the package`);
  }
}

/** Extracts the arguments of each example in a help text or manual page. Text after two spaces is a comment. */
function examplesIn(text: string): readonly (readonly string[])[] {
  const lines = text.replaceAll(/\\\n\s*/g, "").matchAll(/^(?: {2}|\$ )(keelson .*?)(?: {2}.*| [<|#] .*)?$/gm);
  return [...lines]
    .flatMap(([, line = ""]) => line.split(" && "))
    .map((line) => [...line.matchAll(/"([^"]*)"|'([^']*)'|(\S+)/g)].map(([word, a, b]) => a ?? b ?? word))
    .map((words) => words.slice(1).map((word) => (word === "$SEED" ? "1" : word)));
}

/** Parses an example without running it. Missing files are tolerated, because examples refer to the user's files. */
async function checkExample(words: readonly string[]): Promise<void> {
  const program = await programFor(words);
  program.hook("preAction", () => {
    if (words[0] === "serve")
      loadConfig(
        words.slice(1).filter((word) => word !== "--check"),
        {},
      );
    throw new Error("valid");
  });
  const outcome = await program.parseAsync(words, { from: "user" }).then(() => "it ran", messageOf);
  assert.match(outcome, /^valid$|no such file|a file that exists/, `keelson ${words.join(" ")}: ${outcome}`);
}

for (const { name } of COMMAND_GROUPS.flatMap(({ entries }) => entries)) {
  test(`keelson ${name} --help`, async () => {
    for (const command of await commandsAt([name])) {
      const help = helpOf(command);
      assert.match(help, /^Usage: keelson /);
      checkDescriptions(command);
      checkDefaults(help);
      checkPages(help);
      for (const words of examplesIn(help)) await checkExample(words);
    }
  });
}

for (const page of ["start", "reference/command-line", "use/shell-scripts", "lab/simulator"]) {
  test(`the examples of ${page}.md are valid`, async () => {
    const examples = examplesIn(readFileSync(path.join(PACKAGE_ROOT, "docs", `${page}.md`), "utf8"));
    assert.ok(examples.length > 0);
    for (const words of examples) await checkExample(words);
  });
}
