import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { readUsersFile, type UsersFile } from "./users-file.ts";

const file = path.join(temporaryDirectory(), "users.yaml");
const USERS = "users:\n  root: &root { passwordEnv: PW, roles: &roles [root] }\n";

function read(text: string): UsersFile {
  writeFileSync(file, text);
  return readUsersFile(file, { PW: "secret" });
}

/** Parses a users file that has `prefix: <written>` on line 6, and returns the start key of that permission. */
function prefixOf(written: string): string {
  const { roles } = read(`${USERS}roles:\n  app:\n    - type: read\n      prefix: ${written}\n`);
  return Buffer.from(roles.get("app")?.[0]?.key ?? []).toString();
}

test("a users file reads names and prefixes as strings, without YAML type conversion", () => {
  for (const name of ["007", "1.10", "1e3", "0x1F", "True", "no", ".inf", "2024-01-02", "__proto__", "constructor"]) {
    const { users, roles } = read(`${USERS}  ${name}: { roles: [${name}] }\nroles:\n  ${name}:\n`);
    assert.deepEqual([users.get(name)?.roles, [...roles.keys()], prefixOf(name)], [[name], [name], name]);
  }
  assert.deepEqual(["!!str 007", "'!urgent/'", '""'].map(prefixOf), ["007", "!urgent/", "\0"]);
});

test("a users file rejects a prefix that YAML does not parse as plain text, with its line number", () => {
  const lost = [
    "",
    "~",
    "null",
    "!a/",
    "!",
    "! a",
    "!!str",
    '!env ""',
    "!!binary YQ==",
    "&a/",
    "*a",
    "#a/",
    "|",
    ">-",
    "[]",
    "{a}",
  ];
  for (const written of lost) assert.throws(() => prefixOf(written), /users\.yaml, line 6: /, written);
});

test("allKeys must be true, and excludes key and prefix", () => {
  const readRole = (keys: string) => read(`${USERS}roles:\n  app: [{ type: read, ${keys} }]\n`).roles.get("app");
  assert.deepEqual([{ ...readRole("allKeys: true")?.[0], hasEmptyPrefix: true }], readRole('prefix: ""'));
  assert.equal(readRole("allKeys: true")?.[0]?.hasEmptyPrefix, undefined);
  for (const value of ["false", '""', "", "[true]"])
    assert.throws(() => readRole(`allKeys: ${value}`), /line 4: roles.app: allKeys must be true/, value);
  for (const other of ["key", "prefix"])
    assert.throws(() => readRole(`allKeys: true, ${other}: a`), /needs either key, prefix or allKeys/);
});

test("a users file accepts aliases, merge keys, empty sections and a final ---", () => {
  const many = Array.from({ length: 150 }, (_, at) => `  u${at}: { roles: *roles }\n`).join("");
  const merging = "  ann: { <<: [*none, *root] }\n  bob:\n    roles:\n    <<: *root\n";
  const { users } = read(`---\ndefaults: &none { roles: [] }\n${USERS}${many}${merging}roles:\n---\n`);
  assert.deepEqual(users.get("u149"), { password: undefined, roles: ["root"] });
  for (const user of ["ann", "bob"]) assert.deepEqual(users.get(user), { password: "secret", roles: [] });
});

test("errors in a users file include the line number", () => {
  const doubling = Array.from({ length: 40 }, (_, at) => `&a${at + 1} [*a${at}, *a${at}]`);
  for (const [line, message] of [
    ["  root: {}", '"root" is repeated'],
    ["  !ann : {}", "a key must be text"],
    ["  ann: { passwordEnv: toString }", "the password of ann is missing"],
    ["  ann: { passwordEnv: }", "users.ann.passwordEnv has no value"],
    ["  ann: &a { <<: *a }", "refer to an earlier value"],
    ["alice: { roles: &dev [] }", 'Unrecognized key: "alice"'],
    ["role: &r {}", 'Unrecognized key: "role"'],
    ["---\nroles:", "a second YAML document"],
    [`roles: ${"[".repeat(20_000)}`, "nested deeper than 100"],
    [`x: [&a0 a, ${doubling}]`, "aliases expand to more than"],
  ])
    assert.throws(() => read(USERS + line), new RegExp(`line 3: .*${message}`));
});
