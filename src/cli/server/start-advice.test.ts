// Tests the suggested start commands by parsing them with a shell and with `keelson serve`.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { loadConfig, type ServerConfig } from "../../server/index.ts";
import { joinAdvice, restoreAdvice } from "./start-advice.ts";

function configFrom(advice: string): ServerConfig {
  const script = advice.slice(advice.indexOf("  keelson serve ")).replace("keelson serve", "printf '%s\\0'");
  return loadConfig(execFileSync("sh", ["-c", script], { encoding: "utf8" }).split("\0").slice(0, -1), {}).config;
}

function addressesOf({ listenPeerUrls, listenClientUrls, advertiseClientUrls }: ServerConfig): readonly string[] {
  const listening = [listenPeerUrls, listenClientUrls].map((endpoints) => endpoints.map(({ url }) => url).join());
  return [...listening, advertiseClientUrls.join()];
}

const adviceAfterRestore = (flags: readonly string[]): string => restoreAdvice(loadConfig(flags, {}).config, flags);

test("the start command for an added member listens on its advertised peer and client URLs", () => {
  for (const [peers, ...addresses] of [
    [
      "http://10.0.0.4:2380",
      "http://10.0.0.4:2380",
      "http://10.0.0.4:2379,http://127.0.0.1:2379",
      "http://10.0.0.4:2379",
    ],
    ["http://[fd00::4]:80", "http://[fd00::4]:80", "http://[fd00::4]:79,http://127.0.0.1:79", "http://[fd00::4]:79"],
    ["http://127.0.0.4:42380", "http://127.0.0.4:42380", "http://127.0.0.4:42379", "http://127.0.0.4:42379"],
    ["http://d.one:2380,http://d.two:2380", "http://0.0.0.0:2380", "http://0.0.0.0:2379", "http://d.one:2379"],
  ] as const) {
    const name = "d's $(name)";
    const peerUrls = peers.split(",");
    const initialCluster = ["a=http://10.0.0.1:2380", ...peerUrls.map((url) => `${name}=${url}`)].join();
    const config = configFrom(joinAdvice({ name, peerUrls, initialCluster }));
    assert.deepEqual(addressesOf(config), addresses);
    assert.deepEqual([config.name, config.initialClusterState], [name, "existing"]);
    assert.deepEqual(config.initialAdvertisePeerUrls, peerUrls);
    assert.deepEqual(config.initialCluster.at(-1), { name, peerUrls });
  }
});

test("the start instructions for an added member with https URLs mention the TLS flags", () => {
  const member = { name: "d", peerUrls: ["https://10.0.0.4:2380"], initialCluster: "d=https://10.0.0.4:2380" };
  assert.match(joinAdvice(member), /add the TLS flags/);
});

test("the start command for a restored member keeps the given flags and adds only missing addresses", () => {
  const flags = ["--data-dir", "my data", "--initial-advertise-peer-urls", "http://10.0.0.1:2380"];
  const config = configFrom(adviceAfterRestore([...flags, "--listen-client-urls", "http://10.0.0.1:4001"]));
  assert.equal(config.dataDir, "my data");
  assert.deepEqual(addressesOf(config), ["http://10.0.0.1:2380", "http://10.0.0.1:4001", "http://10.0.0.1:4001"]);
  assert.equal(adviceAfterRestore([...flags, "--listen-peer-urls", "http://0.0.0.0:2380"]), "");
  assert.equal(adviceAfterRestore([]), "");
});
