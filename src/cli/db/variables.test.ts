import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { withDatabaseFlags } from "./session.ts";
import { misspeltVariables } from "./variables.ts";

test("a misspelled or etcdctl v2 environment variable causes a warning with the correct name", () => {
  const meant = { ETCDCTL_ENDPOINT: "ENDPOINTS", ETCDCTL_CA_FILE: "CACERT", KEELSON_USER: "USER" };
  for (const [name, known] of Object.entries(meant)) {
    const warning = `ignoring the environment variable ${name}; did you mean ETCDCTL_${known}?`;
    assert.deepEqual(misspeltVariables({ [name]: "x" }), [warning]);
    assert.deepEqual(misspeltVariables({ [name]: "x", [`ETCDCTL_${known}`]: "x" }), []);
  }
});

test("supported and unrelated environment variables cause no warning", () => {
  const read: Record<string, string> = { ETCDCTL_API: "3", KEELSON_SEED: "1", HOME: "/" };
  const note = (_: object, name: string): undefined => void Object.assign(read, { [name]: "x" });
  withDatabaseFlags(new Command(), new Proxy({}, { get: note }));
  assert.ok("ETCDCTL_CACERT" in read);
  for (const name of Object.keys(read)) assert.deepEqual(misspeltVariables({ [name]: "x" }), [], name);
});

test("the help doesn't print a password from the environment", () => {
  const command = withDatabaseFlags(new Command(), { ETCDCTL_USER: "ann:secret", ETCDCTL_PASSWORD: "secret" });
  assert.doesNotMatch(command.helpInformation(), /secret/);
});
