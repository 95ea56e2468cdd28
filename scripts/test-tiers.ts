// The tiers of the tests. Every test file is in exactly one: in the quick tier, unless a pattern here matches it.
import { globSync } from "node:fs";
import path from "node:path";
import type { Job } from "./test-runner/run-job.ts";

export const TIERS = ["quick", "e2e", "sim", "deploy"] as const;

export type Tier = (typeof TIERS)[number];

/** Files start in the order of their patterns. The slowest come first, so that no core idles at the end. */
const PATTERNS: Readonly<Record<Tier, readonly string[]>> = {
  quick: ["test/smoke/**"],
  // Real members, replicas, tools, peers and browsers, and every test that needs one of SYSTEM_PROGRAMS.
  e2e: [
    "test/{e2e,etcd,web,server,cli,releases,bench,embedded}/**",
    "test/package.test.ts",
    "test/torture/{network/network,torture,soak/soak,year/year}.test.ts",
    "test/client/{processes/*,connection/{tls,hanging},event-loop/event-loop-stall}.test.ts",
    "src/course/replica/main.test.ts",
    "test/course/{command,steps/command,shards,replicas,planted/diagnosis,projects,explain/planted-mistakes}.test.ts",
    "test/trace/course-trace.test.ts",
    "src/server/tls/{peer-sockets,secure-sockets,security}.test.ts",
    "src/platform/pki/revocation-list.test.ts",
    "src/cli/server/commands/cert.test.ts",
    "src/cli/{lab/commands/check,course/course-log}.test.ts",
    "src/{server/log/log,db/adapters/directory-lock}.test.ts",
    "test/{architecture,launchers,api/proto,adapters/lmdb-kill,explain/stories}.test.ts",
    // These fill real sockets until a limit acts.
    "test/{api/{connections,http2},client/event-loop/many-waiters}.test.ts",
    "src/db/adapters/peers/peer-callers.test.ts",
  ],
  // Many seeds, thousands of generated cases, or every crash point.
  sim: [
    "test/{mutations,simulate,simulation,replay,testing}/**",
    "test/course/{replica-in-virtual-time,steps/planted,explain/sound-replica}.test.ts",
    "test/client/javascript.test.ts",
    "test/explain/any-trace.test.ts",
    "test/replica/{long-commands,crash-points,memory,leases}.test.ts",
    "test/{api/fuzz,wal/crash,adapters/damaged-log}.test.ts",
    "src/testing/simulate.test.ts",
    "src/lab/engine/run-seed.test.ts",
    "test/{checker/{objects,transactions,generated},mvcc/{store-against-model,watch}}.test.ts",
    "test/trace/{simulator-trace,export,print,stats}.test.ts",
    "src/{course/runner/config/schedule,lab/campaign/run-task,server/ui/lease-survey}.test.ts",
  ],
  // The files of deploy/, under the programs that read them.
  deploy: ["test/deploy/**"],
};

/**
 * The quick tier's files that match the same pattern share a process, because loading the product takes longer than
 * most of them run. Such a file must leave the process as it found it.
 */
const SHARED_PROCESSES = [
  "test/api/**",
  "{src,test}/client/**",
  "src/server/**",
  "src/db/{api,member}/**",
  "{src/db,test}/{mvcc,wal,auth,replica,join}/**",
  "{src/db,test}/adapters/**",
  "{src/lab,test}/{checker,trace,explain,analysis}/**",
  "src/lab/{simulator,shards,campaign}/**",
  "{src,test}/course/**",
  "{src/base,src/raft,test/paper,test/scenarios}/**",
  "src/{protocol,platform}/**",
  "src/cli/**",
  "test/torture/**",
];

/** Exceptions: these files change globals or the working directory, or measure their process. */
const OWN_PROCESSES = [
  "test/client/{event-loop/*,documentation}.test.ts",
  "test/mvcc/memory.test.ts",
  "src/course/runner/processes/replica-command.test.ts",
  "src/db/adapters/{lmdb/lmdb-engine,peers/tcp-transport}.test.ts",
  "src/protocol/http2/message-reader.test.ts",
];

/** Programs from the system's packages. The quick tier runs without them. */
export const SYSTEM_PROGRAMS = [
  "buildah",
  "chromium",
  "curl",
  "docker-compose",
  "etcd",
  "etcdctl",
  "haproxy",
  "helm",
  "kube-apiserver",
  "nft",
  "nginx",
  "openssl",
  "patroni",
  "promtool",
  "python3",
  "redis-server",
];

/** The test files below `root`, as relative paths in the order in which they start. Throws if a pattern matches none. */
export function testFilesByTier(root: string): Record<Tier, string[]> {
  const all = globSync("{src,test}/**/*.test.ts", { cwd: root, exclude: ["test/fixtures/**"] }).sort();
  const remaining = new Set(all);
  const take = (tier: Tier): string[] =>
    PATTERNS[tier].flatMap((pattern) => {
      const matches = all.filter((file) => path.matchesGlob(file, pattern));
      if (matches.length === 0) throw new Error(`no test file matches ${pattern} of the tier ${tier}`);
      return matches.filter((file) => remaining.delete(file));
    });
  const e2e = take("e2e");
  const sim = take("sim");
  const deploy = take("deploy");
  const smoke = take("quick");
  return { quick: [...smoke, ...remaining], e2e, sim, deploy };
}

/** Divides files among processes. The shared ones start first, because they take longest. */
export function jobsOf(files: readonly string[], { mayShare }: { readonly mayShare: boolean }): Job[] {
  const sharable = files.filter((file) => mayShare && !OWN_PROCESSES.some((own) => path.matchesGlob(file, own)));
  const shared = SHARED_PROCESSES.map((pattern) => ({
    name: pattern,
    files: sharable.filter((file) => path.matchesGlob(file, pattern)),
  })).filter((job) => job.files.length > 1);
  const alone = files.filter((file) => !shared.some((job) => job.files.includes(file)));
  return [...shared, ...alone.map((file) => ({ name: file, files: [file] }))];
}
