import assert from "node:assert/strict";
import { test } from "node:test";
import { withBooleanValues, withFlagsBehind } from "./leading-flags.ts";

const moved = (line: string): string => withFlagsBehind(withBooleanValues(line.split(" "))).join(" ");

test("shared flags before the command go behind its words", () => {
  assert.equal(moved("--endpoints h:1 get k"), "get k --endpoints h:1");
  assert.equal(moved("--endpoints=h:1 -w json lease grant 5"), "lease grant 5 --endpoints=h:1 -w json");
  assert.equal(moved("-wjson --hex --command-timeout 3s get k"), "get k -wjson --hex --command-timeout 3s");
});

test("so do those between a command and its subcommand", () => {
  assert.equal(moved("--hex member --endpoints h:1 list"), "member list --hex --endpoints h:1");
  assert.equal(moved("lock -w json job ls"), "lock -w json job ls");
});

test("a boolean flag takes no word for its value", () => {
  assert.equal(moved("--insecure-skip-tls-verify get k"), "get k --insecure-skip-tls-verify=true");
  assert.equal(moved("--insecure-transport=false get k"), "get k --insecure-transport=false");
  assert.equal(
    moved("watch --insecure-transport k -- cat --insecure-transport"),
    "watch --insecure-transport=true k -- cat --insecure-transport",
  );
});

test("what follows -- stays behind them", () => {
  assert.equal(moved("-w json watch k -- cat -w x"), "watch k -w json -- cat -w x");
  assert.equal(moved("--hex put -- -w v"), "put --hex -- -w v");
});

test("other words stay as they are", () => {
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
