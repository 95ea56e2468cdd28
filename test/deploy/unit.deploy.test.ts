// Tests deploy/keelson.service without a running systemd: its security score, its mount dependencies, and its system
// call filters against a traced member. test/docs/manual.e2e.test.ts installs it and runs `systemd-analyze verify`.
import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { Section } from "../docs/manual/page.ts";
import { runInNamespaces, withoutNamespaces } from "../support/namespaces.ts";
import { KEELSON, ROOT } from "../support/repository.ts";
import { PYTHON, skipWithout } from "../support/system-programs.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const UNIT = path.join(ROOT, "deploy", "keelson.service");
const NOTIFY_RECEIVER = path.join(ROOT, "test", "server", "process", "notify-socket.py");

/** A member with TLS and a host name notifies systemd, serves calls that use each native library, and stops. */
const TRACED_RUN = `set -e
keelson=$1
mkdir data cache
echo 0123456789abcdef0123456789abcdef >secret
mkfifo notified
"$2" "$3" "$PWD/notify" >notified &
exec 3<notified
read -r listening <&3
NOTIFY_SOCKET=$PWD/notify NODE_COMPILE_CACHE=$PWD/cache strace --follow-forks --quiet=all --output=trace --raw='!socket,socketpair' \
  "$keelson" serve --data-dir data --peer-auto-tls --peer-secret-file secret --initial-cluster-state auto \
  --listen-peer-urls https://localhost:2380 --initial-advertise-peer-urls https://localhost:2380 --access-log data/access.log &
read -r ready from member <&3
export ETCDCTL_DIAL_TIMEOUT=60s ETCDCTL_COMMAND_TIMEOUT=60s
for command in "put greeting hello" "user add alice:wonderland" "snapshot save backup.db" defrag; do "$keelson" $command; done
"$4" --eval 'fetch("http://127.0.0.1:2379/metrics").then((response) => response.text())'
kill "$member"
wait $!`;

test("systemd rates the unit's exposure at 2.0 or less", { skip: skipWithout("systemd-analyze") }, () => {
  const report = analyze("security", "--offline=true", UNIT);
  const exposure = /Overall exposure level for keelson.service: (\d+\.\d)/.exec(report)?.[1];
  assert.ok(Number(exposure) <= 2, report);
});

test("the systemd unit waits for the data mount, and with the documented drop-in also for the WAL mount", {
  skip: skipWithout("systemd-analyze"),
}, () => {
  const directory = temporaryDirectory();
  const write = (name: string, text: string): void => writeFileSync(path.join(directory, name), text);
  const mounts = ["mnt-wal.mount", "var-lib-keelson.mount"];
  for (const name of mounts)
    write(name, `[Mount]\nWhat=tmpfs\nType=tmpfs\nWhere=/${path.parse(name).name.replaceAll("-", "/")}\n`);
  write("keelson.service", readFileSync(UNIT, "utf8"));

  /** At this level of logging, systemd prints the unit as it has loaded it. */
  const awaitedMounts = (): readonly string[] => {
    const env = { ...process.env, SYSTEMD_LOG_LEVEL: "debug" };
    const words = ["verify", path.join(directory, "keelson.service")];
    const { stdout } = spawnSync("systemd-analyze", words, { env, encoding: "utf8" });
    return mounts.filter((name) => stdout.includes(`\tRequires: ${name} `) && stdout.includes(`\tAfter: ${name} `));
  };
  assert.deepEqual(awaitedMounts(), ["var-lib-keelson.mount"]);
  mkdirSync(path.join(directory, "keelson.service.d"));
  write("keelson.service.d/override.conf", new Section("install", "Mounted disks").next().text);
  assert.deepEqual(awaitedMounts(), mounts);
});

test("the unit permits every system call and address family that a member uses", {
  skip: skipWithout("systemd-analyze", "strace", "python3") || withoutNamespaces,
}, () => {
  const cwd = temporaryDirectory();
  const args = [KEELSON, PYTHON, NOTIFY_RECEIVER, process.execPath];
  const { status, stderr } = runInNamespaces(TRACED_RUN, { args, cwd });
  assert.equal(status, 0, stderr);
  const trace = readFileSync(path.join(cwd, "trace"), "utf8");
  const calls = new Set(trace.match(/(?<=^\d+ +)\w+(?=\()/gm));
  const families = new Set(trace.match(/(?<=socket(pair)?\()AF_\w+/g));
  assert.ok(calls.has("fdatasync") && families.has("AF_UNIX"), "the trace is incomplete");
  // This test runs as root, unlike the unit. Only then does SQLite set the owner of its WAL, and it ignores a failure.
  calls.delete("fchown");

  const [allowed = "", denied = ""] = settingsOf("SystemCallFilter");
  const [allowedCalls, deniedCalls] = [callsOf(allowed), callsOf(denied.replace(/^~/, ""))];
  assert.deepEqual(
    [...calls].filter((call) => !allowedCalls.includes(call) || deniedCalls.includes(call)),
    [],
  );
  const allowedFamilies = settingsOf("RestrictAddressFamilies").join(" ").split(" ");
  assert.deepEqual(
    [...families].filter((family) => !allowedFamilies.includes(family)),
    [],
  );
  assert.deepEqual(settingsOf("MemoryDenyWriteExecute"), []);
});

function settingsOf(name: string): readonly string[] {
  return readFileSync(UNIT, "utf8").match(new RegExp(`(?<=^${name}=).*`, "gm")) ?? [];
}

/** The system calls of a list that may name systemd's groups. */
function callsOf(list: string): readonly string[] {
  return list.split(" ").flatMap((name) => {
    if (!name.startsWith("@")) return name;
    return (analyze("syscall-filter", name).match(/(?<=^ +)[@\w][\w-]*$/gm) ?? []).flatMap(callsOf);
  });
}

function analyze(...words: readonly string[]): string {
  return execFileSync("systemd-analyze", words, { encoding: "utf8" });
}
