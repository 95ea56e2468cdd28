// Tests that the errors for common command-line mistakes suggest a fix.
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "commander";
import { programFor } from "./program.ts";
import { unexpandedPaths } from "./usage-errors.ts";

/** Parses a command line without running it, and returns the command. Rejects with ConfigError. */
async function parsed(line: string): Promise<Command> {
  const words = line.split(" ");
  const program = await programFor(words);
  const { promise, resolve, reject } = Promise.withResolvers<Command>();
  program.hook("preAction", (_, command) => {
    resolve(command);
    throw new Error("not run");
  });
  program.parseAsync(words, { from: "user" }).catch(reject);
  return promise;
}

const EXPECTED_ERRORS: Readonly<Record<string, RegExp>> = {
  "set a b": /^unknown command 'set'; use keelson put KEY VALUE$/,
  course: /keelson course simple-1, keelson course steps /,
  "course run": /\.\/run configs\/simple-1\.json, keelson course steps /,
  "ls /": /use keelson get "" --prefix --keys-only$/,
  "rm a": /use keelson del KEY/,
  "cluster-health": /use keelson endpoint health --cluster$/,
  start: /use keelson dev for a cluster/,
  "wacth a": /^unknown command 'wacth' \(Did you mean watch\?\); allowed: dev, /,
  "GET a": /Did you mean get\?/,
  "user remove bob": /\(Did you mean delete\?\); allowed: add, /,
  "member delete 1": /Did you mean remove\?/,
  "lease create 5": /Did you mean grant\?/,
  "lock job ls -l": /^unknown option '-l'; put -- before a program with flags: keelson lock NAME -- PROGRAM$/,
  "lock job tar --format pax": /put -- before a program/,
  "lock job --tll 5": /\(Did you mean --ttl\?\); allowed: /,
  "watch a sh -c true": /keelson watch KEY -- PROGRAM$/,
  "put a -hello": /put -- before a value that begins with a dash/,
  "put a hello world": /put a value with spaces in quotes/,
  "put a b --ttl 5 --lease 0": /'--ttl <seconds>' cannot be used with option '--lease <id>'/,
  "put a b --ttl 5 --ignore-lease": /cannot be used with option '--ignore-lease'/,
  "put a b --ttl 0": /Allowed: an integer from 1/,
  "lock job --no-wait --timeout 1s": /cannot be used with option '--no-wait'/,
  "lock job --timeout 5": /Allowed: a duration like/,
  "lock job --total-timeout 5s": /use --timeout 30s$/,
  "watch a --timeout 5s": /has no time limit/,
  "get a --timeout 5s": /Did you mean --command-timeout\?/,
  "elect e host -- ./job": /use keelson lock NAME -- PROGRAM$/,
  "dev --election-timeout=500": /keelson dev -- FLAGS$/,
  "get a --recursive": /Did you mean --prefix\?/,
  "get a --ca-file ca.crt": /Did you mean --cacert\?/,
  "get a --endpoint=h:1": /Did you mean --endpoints\?/,
  "get a -endpoints h:1": /Did you mean --endpoints\?/,
  "get a --prefix=true": /--prefix takes no value: give it alone, or leave it out$/,
  "--prefix get a": /flags go after the command: keelson get \.\.\. --prefix$/,
  "endpoint --cluster health": /flags go after the command: keelson endpoint health \.\.\. --cluster$/,
  "--config-file etcd.yml": /to run a member: keelson serve --config-file \.\.\.$/,
  "get --prefix": /the key "" selects all keys$/,
  "del --prefix": /^missing required argument 'key'$/,
  "member remove m1": /as `member list` or `lease list` prints it/,
  "-v": /Did you mean --version\?/,
  "lease grant 5s": /^<ttl> cannot be '5s'\. Allowed: an integer/,
  "lease list all": /; usage: keelson lease list \[options\]$/,
  "trace view nowhere": /^nowhere: ENOENT: no such file or directory/,
};

for (const [line, message] of Object.entries(EXPECTED_ERRORS))
  test(`the usage error for keelson ${line} suggests a fix`, () =>
    assert.rejects(parsed(line), { name: "ConfigError", message }));

test("shrink takes --out like the other commands, and --output", async () => {
  for (const flag of ["-o", "--out", "--output"])
    assert.equal((await parsed(`shrink --seed 1 ${flag} a.scenario`)).getOptionValue("out"), "a.scenario", flag);
});

test("a path that begins with ~ gets a warning, and other values don't", async () => {
  assert.deepEqual(unexpandedPaths(await parsed("get ~a --user=~bob --cacert=/a/~b")), []);
  assert.match(unexpandedPaths(await parsed("dev --data-dir=~/k")).join(), /^--data-dir is "~\/k": ~ is not expanded/);
});
