// The tiers of the tests. Every test file is in exactly one: in the quick tier, unless a pattern here matches it.
import { globSync } from "node:fs";
import path from "node:path";

export const TIERS = ["quick", "e2e", "sim", "deploy"] as const;

export type Tier = (typeof TIERS)[number];

/** Files start in the order of their patterns. The slowest come first, so that no core idles at the end. */
const PATTERNS: Readonly<Record<Tier, readonly string[]>> = {
  quick: ["test/smoke/**"],
  // Real members, replicas, peers and browsers, and every test that needs one of SYSTEM_PROGRAMS.
  e2e: [
    "test/{e2e,etcd,web,server,cli,releases,bench,embedded}/**",
    "test/package.test.ts",
    "test/torture/{network/network,torture,soak/soak}.test.ts",
    "test/client/{processes/*,connection/{tls,hanging},event-loop/event-loop-stall}.test.ts",
    "src/course/replica/main.test.ts",
    "test/course/{command,shards,replicas,planted/diagnosis,projects,explain/planted-mistakes}.test.ts",
    "test/trace/course-trace.test.ts",
    "src/server/tls/{peer-sockets,secure-sockets,security}.test.ts",
    "src/platform/pki/revocation-list.test.ts",
    "src/cli/server/commands/cert.test.ts",
  ],
  // Many seeds, or every crash point, in virtual time.
  sim: [
    "test/{mutations,simulate,simulation,replay,testing}/**",
    "test/course/{replica-in-virtual-time,explain/sound-replica}.test.ts",
    "test/client/javascript.test.ts",
    "test/explain/any-trace.test.ts",
    "test/replica/{long-commands,crash-points,memory,leases}.test.ts",
    "test/{api/fuzz,wal/crash,adapters/damaged-log}.test.ts",
    "src/testing/{simulate,engine/run-seed}.test.ts",
  ],
  // The files of deploy/, under the programs that read them.
  deploy: ["test/deploy/**"],
};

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
  const [e2e, sim, deploy, smoke] = [take("e2e"), take("sim"), take("deploy"), take("quick")];
  return { quick: [...smoke, ...remaining], e2e, sim, deploy };
}
