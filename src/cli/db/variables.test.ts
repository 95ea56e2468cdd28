import assert from "node:assert/strict";
import { test } from "node:test";
import { Command } from "commander";
import { withDatabaseFlags } from "./session.ts";
import { checkVariables } from "./variables.ts";

test("a misspelled variable is an error, unless the right variable or flag is given", () => {
  for (const [name, known, flag] of [
    ["KEELSON_ENDPOINT", "KEELSON_ENDPOINTS", "--endpoints"],
    ["ETCDCTL_ENDPOINT", "ETCDCTL_ENDPOINTS", "--data-dir"],
    ["ETCDCTL_CA_CERT", "ETCDCTL_CACERT", "--cacert"],
    ["ETCDCTL_dialtimeout", "ETCDCTL_DIAL_TIMEOUT", "--dial-timeout"],
    ["ETCDCTL_PASSWD", "ETCDCTL_PASSWORD", "--user"],
  ] as const) {
    const message = `unknown environment variable ${name}; did you mean ${known}?`;
    assert.throws(() => checkVariables({ [name]: "x" }, ["--hex"]), { message });
    assert.deepEqual(checkVariables({ [name]: "x" }, [flag]), [message.replace("unknown", "ignoring the")]);
    assert.deepEqual(checkVariables({ [name]: "x", [known]: "x" }, []), []);
    assert.deepEqual(checkVariables({ [name]: "" }, []), []);
  }
});

test("a misspelled variable for the endpoints is an error if the right one would take precedence", () => {
  assert.throws(() => checkVariables({ KEELSON_ENDPOINT: "x", ETCDCTL_ENDPOINTS: "y" }, []), /KEELSON_ENDPOINT;/);
  assert.equal(checkVariables({ ETCDCTL_ENDPOINT: "x", KEELSON_ENDPOINTS: "y" }, []).length, 1);
});

test("a variable that may belong to etcdctl v2 or to an application causes a warning with the correct name", () => {
  const meant = { ETCDCTL_PEERS: "ENDPOINTS", ETCDCTL_CA_FILE: "CACERT", KEELSON_USER: "USER" };
  for (const [name, known] of Object.entries(meant)) {
    const warning = `ignoring the environment variable ${name}; did you mean ETCDCTL_${known}?`;
    assert.deepEqual(checkVariables({ [name]: "x" }, []), [warning]);
    assert.deepEqual(checkVariables({ [name]: "x", [`ETCDCTL_${known}`]: "x" }, []), []);
  }
});

test("the variables of Kubernetes, Docker, installers and etcdctl cause no warning", () => {
  const links = "PORT SERVICE_HOST SERVICE_PORT PORT_2379_TCP NAME ENV_PATH ENDPOINT_PORT";
  const others = "VER VERSION BIN URL APP DEBUG OUTPUT TIMEOUT TOTAL_TIMEOUT NO_SYNC KEEPALIVE_TIME WATCH_KEY";
  for (const name of `${links} ${others}`.split(" "))
    assert.deepEqual(checkVariables({ [`ETCDCTL_${name}`]: "x", [`KEELSON_${name}`]: "x" }, []), [], name);
});

test("supported and unrelated environment variables cause no warning", () => {
  const read: Record<string, string> = { ETCDCTL_API: "3", KEELSON_SEED: "1", HOME: "/" };
  const note = (_: object, name: string): undefined => void Object.assign(read, { [name]: "x" });
  withDatabaseFlags(new Command(), new Proxy({}, { get: note }));
  assert.ok("ETCDCTL_CACERT" in read);
  for (const name of Object.keys(read)) assert.deepEqual(checkVariables({ [name]: "x" }, []), [], name);
});

test("the help doesn't print a password from the environment", () => {
  const command = withDatabaseFlags(new Command(), { ETCDCTL_USER: "ann:secret", ETCDCTL_PASSWORD: "secret" });
  assert.doesNotMatch(command.helpInformation(), /secret/);
});
