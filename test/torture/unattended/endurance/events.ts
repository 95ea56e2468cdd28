// The maintenance tasks and faults of the endurance test. They run while the load continues.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { messageOf } from "../../../../src/base/index.ts";
import { Client } from "../../../../src/client/index.ts";
import { runKeelson } from "../../../support/run-program.ts";
import type { Pod } from "../pod.ts";
import type { Site } from "../site.ts";
import { abortOutcome } from "./aborts.ts";
import type { Load } from "./load.ts";
import { pacedBackup } from "./paced-backup.ts";

const SLOW_LINK_RATE = "2mbit";
/** The slow backup reads 32 KiB at this interval. */
const SLOW_READ_MS = 250;
const PORT_SCAN_MS = 500;
/** The load saturates the machine, so even connecting can take longer than the default timeouts allow. */
const TIMEOUT_MS = 120_000;
const TIMEOUT_FLAGS = [`--dial-timeout=${TIMEOUT_MS}ms`, `--command-timeout=${TIMEOUT_MS}ms`];

export interface Scene {
  readonly site: Site;
  readonly load: Load;
  /** Resolves when the load has written this multiple of a volume's size. */
  written(volumes: number): Promise<void>;
}

/** Each event resolves with its outcome, for the report. */
export const ENDURANCE_EVENTS: Readonly<Record<string, (scene: Scene) => Promise<string>>> = {
  backup,
  "backup at 1 MiB/s of writes": pacedBackup,
  "slow backup": slowBackup,
  "slow follower": slowFollower,
  defragmentation: defragment,
  "kill -9": kill,
};

async function backup({ site }: Scene): Promise<string> {
  const command = ["snapshot", "save", path.join(site.directory, "backup.db")];
  const { status, stderr } = await maintain(site.random.pick(site.pods), command);
  return status === 0 ? "finished" : abortOutcome(stderr);
}

/** At full speed, the load writes a volume within seconds, so even a fast task may run out of space. */
async function defragment({ site }: Scene): Promise<string> {
  const { status, stderr } = await maintain(site.random.pick(site.pods), ["defrag"]);
  if (status === 0) return "finished";
  assert.match(stderr, /not enough free space/);
  return "aborted";
}

function maintain(pod: Pod, command: readonly string[]): ReturnType<typeof runKeelson> {
  return runKeelson([...command, ...TIMEOUT_FLAGS, `--endpoints=${pod.clientUrl}`]);
}

async function slowBackup({ site, written }: Scene): Promise<string> {
  const endpoints = [site.random.pick(site.pods).clientUrl];
  await using client = new Client({ endpoints, dialTimeoutMs: TIMEOUT_MS, requestTimeoutMs: TIMEOUT_MS });
  let isSlow = true;
  const download = async (): Promise<string> => {
    for await (const _ of client.maintenance.snapshot()) if (isSlow) await delay(SLOW_READ_MS);
    return "finished";
  };
  const downloaded = download().catch(messageOf);
  await written(1);
  isSlow = false;
  const outcome = await downloaded;
  return outcome === "finished" ? outcome : abortOutcome(outcome);
}

/** Throttles a follower until it needs a snapshot, which is then sent over the same slow link. */
async function slowFollower({ site, written }: Scene): Promise<string> {
  const [, follower] = await site.roles();
  const countTransfers = (): number => logLines(site.pods, "started sending a snapshot").length;
  const transfersBefore = countTransfers();
  const aborts = (): readonly string[] => logLines(site.pods, "would have filled the disk");
  const abortsBefore = new Set(aborts()); // each line has a timestamp
  using _link = throttle(follower);
  await written(0.25); // the leader's log is limited to a quarter of the free space
  await site.until("the leader sends a snapshot", () => countTransfers() > transfersBefore);
  await written(1);
  const [outcome] = aborts()
    .filter((line) => !abortsBefore.has(line))
    .map(abortOutcome);
  return outcome === undefined ? "no abort needed" : `transfer ${outcome}`;
}

/** Kills and restarts a member. The first member is never chosen, because a restart would hide a memory leak. */
async function kill({ site }: Scene): Promise<string> {
  const pod = site.random.pick(site.pods.slice(1));
  await site.stop(pod, "SIGKILL");
  await site.startUntilAlive(pod);
  return "restarted";
}

function logLines(pods: readonly Pod[], text: string): readonly string[] {
  return pods.flatMap(({ log }) => log.split("\n")).filter((line) => line.includes(text));
}

/** Limits the traffic from its peers to a member. The loopback interface belongs to the test's network namespace. */
function throttle(pod: Pod): Disposable {
  const tc = (command: string): void => void execFileSync("tc", command.split(" "));
  tc("qdisc add dev lo root handle 1: htb");
  tc(`class add dev lo parent 1: classid 1:1 htb rate ${SLOW_LINK_RATE}`);
  tc("qdisc add dev lo parent 1:1 bfifo limit 200kb");
  const throttled = new Set<string>();
  const addNewPorts = (): void => {
    for (const port of peerPortsOf(pod)) {
      if (throttled.has(port)) continue;
      throttled.add(port);
      tc(`filter add dev lo parent 1: protocol ip prio 1 u32 match ip dport ${port} 0xffff flowid 1:1`);
    }
  };
  addNewPorts();
  const timer = setInterval(addNewPorts, PORT_SCAN_MS);
  return {
    [Symbol.dispose]() {
      clearInterval(timer);
      tc("qdisc del dev lo root");
    },
  };
}

/** Includes the local ports of the member's outgoing connections, because peers also send over those. */
function peerPortsOf({ pid, clientUrl }: Pod): readonly string[] {
  const sockets = execFileSync("ss", ["-tanpH"], { encoding: "utf8" }).split("\n");
  const ports = sockets
    .filter((line) => line.includes(`pid=${pid},`))
    .flatMap((line) => /:(\d+) /.exec(line)?.[1] ?? []);
  return ports.filter((port) => port !== new URL(clientUrl).port);
}
