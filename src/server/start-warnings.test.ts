// Tests the startup warnings about addresses and joining, using typical configurations.
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig, type ServerConfig } from "./config/server-config.ts";
import { firstIdentity } from "./start/bootstrap.ts";
import { firstStartWarnings, restartWarnings } from "./start-warnings.ts";

const configOf = (flags: string): ServerConfig => loadConfig(flags.split(" ").filter(Boolean), {}).config;

const THREE = "--initial-cluster a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,c=http://10.0.0.3:2380";
const ADVERTISED = "--name a --initial-advertise-peer-urls http://10.0.0.1:2380";
const LISTENING = "--listen-peer-urls http://10.0.0.1:2380";

function assertWarns(warnings: readonly string[], expected: RegExp): void {
  assert.equal(warnings.length, 1, warnings.join("\n"));
  assert.match(warnings[0] ?? "", expected);
}

test("settings that work cause no warning, at the first start or later", () => {
  for (const flags of [
    "",
    `${ADVERTISED} ${LISTENING}`,
    `${ADVERTISED} ${LISTENING} ${THREE}`,
    `${ADVERTISED} --listen-peer-urls http://127.0.0.1:2380,http://0.0.0.0:2381 ${THREE}`,
    "--listen-client-urls http://0.0.0.0:2379 --advertise-client-urls http://db.example:2379",
    "--listen-peer-urls http://127.0.0.1:1 --initial-advertise-peer-urls http://localhost:2",
    "--advertise-client-urls http://[0:0:0:0:0:0:0:1]:2379,http://a.localhost:2379,unix:///run/k.sock",
  ]) {
    const config = configOf(flags);
    assert.deepEqual(firstStartWarnings(config), [], flags);
    assert.deepEqual(restartWarnings(config, firstIdentity(config), []), [], flags);
  }
});

test("a member that listens locally and advertises another address gets a warning that names the flag", () => {
  for (const local of ["http://localhost:1", "http://127.8.9.1:1", "http://[::1]:1", "unix://k.sock"]) {
    const peers = configOf(`${ADVERTISED} ${THREE} --listen-peer-urls ${local}`);
    assertWarns(firstStartWarnings(peers), /advertises http:\/\/10\.0\.0\.1:2380, .* to --listen-peer-urls/);
    const clients = configOf(`--listen-client-urls ${local} --advertise-client-urls http://127.example:2379`);
    assertWarns(firstStartWarnings(clients), /advertises http:\/\/127\.example:2379, .* to --listen-client-urls/);
  }
});

test("advertising a different loopback address than the listener's causes a warning", () => {
  const config = configOf("--initial-advertise-peer-urls http://127.0.0.2:2380");
  assertWarns(firstStartWarnings(config), /127\.0\.0\.2:2380, but listens only on http:\/\/localhost:2380;/);
});

test("restart warnings use the stored peer URLs instead of the flags", () => {
  const identity = firstIdentity(configOf(`${ADVERTISED} ${THREE}`));
  assertWarns(restartWarnings(configOf(""), identity, []), /advertises http:\/\/10\.0\.0\.1:2380,/);
  const moved = { id: identity.memberId, name: "a", peerUrls: ["http://[::1]:2380"], clientUrls: [], isLearner: false };
  assert.deepEqual(restartWarnings(configOf(ADVERTISED), identity, [moved]), []);
});

test("joining without the join flags causes a warning, and so does a retry with the same data directory", () => {
  const attempt = configOf(`--data-dir /var/lib/k ${LISTENING}`);
  assertWarns(firstStartWarnings(attempt), /^starting a new single-member cluster.* out of \/var\/lib\/k,/);
  const corrected = configOf(`${ADVERTISED} ${LISTENING} ${THREE} --initial-cluster-state existing`);
  assert.deepEqual(firstStartWarnings(corrected), []);
  assertWarns(restartWarnings(corrected, firstIdentity(attempt), []), /^--initial-cluster is ignored/);
});

test("the last member of a larger cluster may keep its --initial-cluster", () => {
  const config = configOf(`${ADVERTISED} ${LISTENING} ${THREE}`);
  const identity = firstIdentity(config);
  const survivor = identity.firstMembers.filter(({ id }) => id === identity.memberId);
  const members = survivor.map((member) => ({ ...member, isLearner: false }));
  assert.deepEqual(restartWarnings(config, identity, members), []);
});
