// The conditions of the member table: ordinary events on a member's host.
import assert from "node:assert/strict";
import { existsSync, globSync, mkdirSync, rmSync, statSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { secureFlags } from "../../../support/cluster/secure-flags.ts";
import { throttle } from "../../../support/cluster/throttle.ts";
import { eventually } from "../../../support/eventually.ts";
import { MIB } from "../../../support/private-volume.ts";
import { temporaryDirectory } from "../../../support/temporary-directory.ts";
import { check } from "../outcome.ts";
import type { Phases } from "../row.ts";
import { type Deployment, type Environment, type Kind, metricsOf } from "./deployment.ts";

export interface Condition {
  /** The only kind of deployment to which the condition applies. */
  readonly only?: Kind;
  /** Limits a kind of deployment to these operations, because the others would only repeat other cells. */
  readonly operations?: Partial<Record<Kind, readonly string[]>>;
  /** Applies to every process on the hosts, from the first start. */
  readonly environment?: Environment;
  /** Runs when an operation calls `start`. Use `afterwards` to end the condition. */
  readonly begin?: (deployment: Deployment, afterwards: Phases["afterwards"]) => unknown;
}

/** A member writes a change to its store within this time after the response. */
const COMMIT_MS = 1500;
/** Until a member has measured its disk again, it is a matter of chance whether it rejects a write. */
const NOTICE_MS = 1500;

/** Mounts are needed because root ignores file modes. They exist only in the process's own mount namespace. */
const READ_ONLY_HOME = `
  export HOME="$0/home"
  mkdir -p "$HOME"
  mount --bind "$0" "$0"
  for directory in "$HOME" /tmp /var/tmp $TMPDIR; do
    mount --rbind "$directory" "$directory"
    mount -o remount,bind,ro "$directory"
  done
  exec "$@"`;

/** Each file is created in every directory that matches its pattern. */
const OPERATOR_FILES = [
  ...[".", "member", "member/wal", "member/store", "member/store/*"].flatMap((folder) =>
    ["notes.txt", "1.sqlite.bak", "backup.db.tmp"].map((name) => ({ folder, name })),
  ),
  ...["lost+found/#12", "member.bak/identity"].map((name) => ({ folder: ".", name })),
];

/** For a condition of a host's files, three members differ from one only in these operations. */
const ON_ONE_HOST = { production: ["login", "restart", "snapshot"] };
const LARGE_COPIES = ["defragmentation", "backup", "compaction"];

export const CONDITIONS: Readonly<Record<string, Condition>> = {
  normal: {},
  "fairly-low-disk": { only: "server", operations: { server: LARGE_COPIES }, begin: leaveFree(96 * MIB) },
  "low-disk": { begin: leaveFree(24 * MIB) },
  "almost-full-disk": { only: "server", operations: { server: ["put", "compaction"] }, begin: leaveFree(2 * MIB) },
  "briefly-full-disk": {
    begin: async (deployment, afterwards) => {
      const free = await fillVolumes(deployment, 0);
      await delay(NOTICE_MS);
      const freed = delay(10_000 - NOTICE_MS).then(free);
      afterwards(() => freed);
    },
  },
  "deleted-working-directory": {
    operations: ON_ONE_HOST,
    begin: ({ hosts }) => {
      for (const { workingDirectory } of hosts) rmSync(workingDirectory, { recursive: true, force: true });
    },
  },
  "read-only-home": {
    operations: ON_ONE_HOST,
    environment: (writable) => ["unshare", "--mount", "sh", "-ec", READ_ONLY_HOME, writable],
  },
  "operator-files": {
    operations: ON_ONE_HOST,
    begin: ({ hosts }, afterwards) => {
      for (const { member, volume } of hosts) {
        const dataDir = volume.hostPath(member.dataDir);
        for (const { folder, name } of OPERATOR_FILES) {
          const folders = globSync(path.join(dataDir, folder)).filter((each) => statSync(each).isDirectory());
          const files = folders.map((each) => path.join(each, name));
          if (files.length === 0) throw new Error(`the data directory has no folder ${folder}`);
          for (const file of files) {
            mkdirSync(path.dirname(file), { recursive: true });
            writeFileSync(file, "an operator's file");
          }
          afterwards(() => check(files.every(existsSync), "missing file", path.join(folder, name)));
        }
      }
    },
  },
  "wrong-peer-certificate": restartedWithoutPeers(async ({ cluster }) => {
    const member = cluster.member(0);
    const { flags } = member;
    const [foreign = []] = (await secureFlags(temporaryDirectory(), [["127.0.0.1"]])).flags;
    member.addFlags(...foreign.slice(foreign.indexOf("--peer-cert-file")));
    return async () => {
      await member.kill();
      member.flags = flags;
      member.start();
    };
  }),
  "unreachable-peers": restartedWithoutPeers(async (deployment) => {
    deployment.setConnected(0, false);
    return () => deployment.setConnected(0, true);
  }),
  // It applies to new connections, so only to operations that reconnect the third member.
  "slow-link": {
    only: "production",
    operations: { production: ["snapshot", "snapshot-under-writes"] },
    begin: ({ cluster }, afterwards) => {
      const link = throttle(cluster.links ?? assert.fail(), 2, 4 * MIB);
      afterwards(() => Object.assign(link, { bytesPerSecond: Number.POSITIVE_INFINITY }));
    },
  },
};

/** Fills the volumes, and lets the members measure them. */
function leaveFree(leftBytes: number): NonNullable<Condition["begin"]> {
  return async (deployment, afterwards) => {
    const free = await fillVolumes(deployment, leftBytes);
    afterwards(() => delay(2 * COMMIT_MS).then(free));
    // An idle member skips its measurements. The put may be rejected, because of the disk or for lack of a password.
    await using client = deployment.connect();
    await client.put("measure", "").catch(() => undefined);
    await delay(COMMIT_MS + NOTICE_MS);
  };
}

/** Another program takes all free space except `leftBytes`. Returns a function that frees the space. */
async function fillVolumes({ hosts }: Deployment, leftBytes: number): Promise<() => void> {
  // The writes of the preparation must not meet the condition.
  const freeBytes = () => hosts.map(({ volume }) => volume.freeBytes).join();
  await eventually("the disk use is stable", async () => {
    const before = freeBytes();
    await delay(COMMIT_MS);
    return freeBytes() === before;
  });
  for (const { volume } of hosts) volume.fill(leftBytes);
  return () => {
    for (const { volume } of hosts) volume.free();
  };
}

/** Restarts the first member. `isolate` runs while the member is stopped, and returns the repair. */
function restartedWithoutPeers(isolate: (deployment: Deployment) => Promise<() => unknown>): Condition {
  return {
    only: "production",
    begin: async (deployment, afterwards) => {
      const member = deployment.cluster.member(0);
      await member.stop();
      const repair = await isolate(deployment);
      member.start();
      deployment.isolated = member;
      await eventually(
        "the member has loaded its data",
        async () => !member.isRunning || (await metricsOf(member)).includes("etcd_debugging_mvcc_keys_total"),
      );
      afterwards(async () => {
        deployment.isolated = undefined;
        if (member.isRunning) await repair();
      });
    },
  };
}
