import assert from "node:assert/strict";
import { test } from "node:test";
import { moveGlobalFlags, withBooleanValues } from "./leading-flags.ts";

const moved = (line: string): string => moveGlobalFlags(withBooleanValues(line.split(" "))).join(" ");

test("global flags before the command are moved after its arguments", () => {
  assert.equal(moved("--endpoints h:1 get k"), "get k --endpoints h:1");
  assert.equal(moved("--endpoints=h:1 -w json lease grant 5"), "lease grant 5 --endpoints=h:1 -w json");
  assert.equal(moved("-wjson --hex --command-timeout 3s get k"), "get k -wjson --hex --command-timeout 3s");
});

test("global flags between a command and its subcommand are moved to the end", () => {
  assert.equal(moved("--hex member --endpoints h:1 list"), "member list --hex --endpoints h:1");
  assert.equal(moved("lock -w json job ls"), "lock -w json job ls");
});

test("a boolean flag does not consume the next argument", () => {
  assert.equal(moved("--insecure-skip-tls-verify get k"), "get k --insecure-skip-tls-verify=true");
  assert.equal(moved("--insecure-transport=false get k"), "get k --insecure-transport=false");
  assert.equal(
    moved("watch --insecure-transport k -- cat --insecure-transport"),
    "watch --insecure-transport=true k -- cat --insecure-transport",
  );
});

test("global flags are inserted before the -- separator", () => {
  assert.equal(moved("-w json watch k -- cat -w x"), "watch k -w json -- cat -w x");
  assert.equal(moved("--hex put -- -w v"), "put --hex -- -w v");
});

test("a command line without leading global flags is unchanged", () => {
  for (const line of [
    "get k -w json",
    "--version",
    "--help get",
    "--endpoints h:1",
    "trace -w json",
    "--endpoint x get",
  ]) {
    assert.equal(moved(line), line);
  }
});
