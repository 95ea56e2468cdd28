// Generates syntax variants of flags, environment variables and configuration files. If etcd accepts a variant, Keelson
// must accept it too and parse the same values.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { Prng } from "../../src/base/index.ts";
import { loadConfig } from "../../src/server/index.ts";
import { freePorts } from "../support/cluster/ports.ts";
import { ETCD_35, skipWithout, skipWithoutEtcd35 } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const { KEELSON_SEED = "1", KEELSON_CASES = "40" } = process.env;

type Settings = Readonly<Record<string, string>>;

interface Spelling {
  readonly words: readonly string[];
  readonly variables: Settings;
  readonly file: string;
}

/** The settings of a member that listens and has its peers on 127.0.0.1. */
function randomSettings(random: Prng, directory: string, ports: readonly number[]): Settings {
  const urlAt = (at: number): string => `${random.pick(["http", "http", "HTTP"])}://127.0.0.1:${ports[at]}`;
  const listOf = (...elements: string[]): string => elements.join(random.pick([",", ", "]));
  const members = [`a=${random.pick(["", " "])}${urlAt(0)}`, `b=${urlAt(1)}`];
  return {
    name: "a",
    logger: "zap",
    "data-dir": path.join(directory, "data"),
    "listen-peer-urls": urlAt(0),
    "initial-advertise-peer-urls": urlAt(0),
    "listen-client-urls": listOf(urlAt(2), urlAt(3)),
    "advertise-client-urls": listOf(urlAt(3), urlAt(2)),
    "initial-cluster": random.pick(["", ","]) + members.join(random.pick([",", ",,"])) + random.pick(["", ","]),
    "initial-cluster-token": random.pick(["token", "a b", "a#b", "1.10", "01", "2020-01-01", "Zoë"]),
    "snapshot-count": random.pick(["5000", "5_000", "0x1388", "5e3"]),
    "force-new-cluster": random.pick(["false", "False", "FALSE", "0", "no", "n", "off"]),
    "auto-compaction-retention": random.pick(["", "1h", ".5h"]),
  };
}

function asWordsAndVariables(random: Prng, settings: Settings): Spelling {
  const words: string[] = [];
  const variables: Record<string, string> = {};
  for (const [name, text] of Object.entries(settings)) {
    const flag = random.pick(["--", "-"]) + name;
    const form = random.pick(["variable", "one word", "two words"]);
    if (form === "variable") variables[`ETCD_${name.toUpperCase().replaceAll("-", "_")}`] = text;
    else if (form === "one word" || name === "force-new-cluster") words.push(`${flag}=${text}`);
    else words.push(flag, text);
  }
  return { words: [...words, ...random.pick([[], ["--"]])], variables, file: "" };
}

function asFile(random: Prng, settings: Settings, file: string): Spelling {
  const lines = Object.entries(settings).map(([name, text]) => {
    const isPlain = ["snapshot-count", "force-new-cluster"].includes(name);
    const value = isPlain ? text : random.pick([`'${text}'`, `"${text}"`, `>-\n  ${text}`, text.replace(/^,/, "")]);
    return `${name}: ${value}`;
  });
  const before = random.pick(["", "---\n", "name: earlier\n", "snapshot-count: 7\n", "<<: { name: merged }\n"]);
  const section = random.pick([
    "",
    "peer-transport-security:\n  peer-client-cert-auth: true",
    "peer-transport-security:\n  peer-auto-tls: false\n  debug: false",
    "client-transport-security: &tls\n  auto-tls: no\npeer-transport-security:\n  <<: *tls",
  ]);
  const text = `${random.pick(["", "\uFEFF"])}${before}${lines.join("\n")}\n${section}\n${random.pick(["", "---", "..."])}`;
  return { words: ["--config-file", file], variables: {}, file: text.replaceAll("\n", random.pick(["\n", "\r\n"])) };
}

/** Returns the settings that etcd logs at startup, or undefined if etcd fails to start. */
async function readByEtcd(program: string, { words, variables }: Spelling): Promise<object | undefined> {
  const env = { PATH: process.env["PATH"], ...variables };
  const child = spawn(program, words, { env, stdio: ["ignore", "ignore", "pipe"] });
  const closed = once(child, "close");
  try {
    for await (const line of createInterface({ input: child.stderr })) {
      if (line.includes('"msg":"starting an etcd server"')) return JSON.parse(line);
    }
    return undefined;
  } finally {
    child.kill("SIGKILL");
    child.stderr.resume();
    await closed;
  }
}

/** Returns the settings that Keelson parses, keyed by the field names in etcd's log. */
function readByKeelson({ words, variables }: Spelling): Readonly<Record<string, unknown>> {
  const { config } = loadConfig(words, variables);
  const members = config.initialCluster.flatMap(({ name, peerUrls }) => peerUrls.map((url) => `${name}=${url}`));
  return {
    name: config.name,
    "data-dir": config.dataDir,
    "snapshot-count": config.snapshotCount,
    "force-new-cluster": config.forceNewCluster,
    "listen-client-urls": config.listenClientUrls.map(({ url }) => url).sort(),
    "advertise-client-urls": config.advertiseClientUrls,
    "initial-advertise-peer-urls": config.initialAdvertisePeerUrls,
    "initial-cluster": members.join(","),
    "initial-cluster-token": config.initialClusterToken,
  };
}

/** Compares both parsers on the configuration for this seed. Returns whether etcd accepted it. */
async function compare(program: string, seed: number): Promise<boolean> {
  const random = new Prng(seed);
  const directory = temporaryDirectory();
  const file = path.join(directory, "member.yaml");
  const settings = randomSettings(random, directory, await freePorts(4));
  const spelling = seed % 2 === 0 ? asWordsAndVariables(random, settings) : asFile(random, settings, file);
  try {
    writeFileSync(file, spelling.file);
    const logged = await readByEtcd(program, spelling);
    if (logged !== undefined) assert.deepEqual({ ...logged, ...readByKeelson(spelling) }, logged);
    return logged !== undefined;
  } catch (cause) {
    const replay = `KEELSON_SEED=${seed} KEELSON_CASES=1 node --test test/etcd/settings.e2e.test.ts`;
    throw new Error(`seed ${seed}: ${JSON.stringify(spelling)}\nreplay: ${replay}`, { cause });
  } finally {
  }
}

const ETCDS = [
  { program: "etcd", skip: skipWithout("etcd") },
  {
    program: path.join(ETCD_35, "etcd"),
    skip: skipWithoutEtcd35(),
  },
];

for (const { program, skip } of ETCDS) {
  test(`Keelson parses the same values from any generated configuration that ${program} accepts`, {
    skip,
  }, async (t) => {
    const cases = Number(KEELSON_CASES);
    let started = 0;
    for (let at = 0; at < cases; at++) if (await compare(program, Number(KEELSON_SEED) + at)) started++;
    t.diagnostic(`etcd started with ${started} of ${cases} spellings`);
    assert.ok(started >= Math.floor(cases / 5), "etcd starts often enough for the comparison to mean something");
  });
}
