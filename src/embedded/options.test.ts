// Tests how the options of `open` are validated and converted to server flags.
import assert from "node:assert/strict";
import { test } from "node:test";
import { loadConfig, type ServerConfig } from "../server/index.ts";
import { compareCluster } from "./member/recorded-cluster.ts";
import { inTermsOfOptions, type OpenOptions, prepareLaunch } from "./options.ts";
import { isNewer } from "./shared/answer.ts";

const cluster = { a: "10.0.0.1:2380", b: "b.internal:2381", c: "[fd00::3]:2380" };
const tls = { ca: { file: "ca.crt" }, cert: "certificate", key: Buffer.from("key") };

const configOf = (options: OpenOptions): ServerConfig => loadConfig(prepareLaunch(options).flags, {}).config;
const peerUrlsOf = (options: OpenOptions): string =>
  configOf(options)
    .listenPeerUrls.map(({ url }) => url)
    .join();

test("by default a member listens on Unix sockets only, and keeps an hour of history", () => {
  const { listenClientUrls, listenPeerUrls, autoCompaction } = configOf({});
  assert.deepEqual(
    [...listenClientUrls, ...listenPeerUrls].map(({ url }) => url.slice(0, 5)),
    ["unix:", "unix:"],
  );
  assert.deepEqual(autoCompaction, { mode: "periodic", periodMs: 3_600_000 });
  assert.equal(configOf({}).compactionUnderPressure, "on");
  const explicit = configOf({ flags: { "--auto-compaction-retention": "0" } });
  assert.deepEqual([explicit.autoCompaction, explicit.compactionUnderPressure], [{ mode: "off" }, "off"]);
});

test("a member listens on its address in the cluster, or on all addresses if that is a host name", () => {
  assert.equal(peerUrlsOf({ name: "a", cluster }), "http://10.0.0.1:2380");
  assert.equal(peerUrlsOf({ name: "b", cluster }), "http://0.0.0.0:2381");
  assert.equal(peerUrlsOf({ name: "c", cluster, tls }), "https://[fd00::3]:2380");
  assert.equal(peerUrlsOf({ name: "a", cluster: { a: "db.1:2380" } }), "http://0.0.0.0:2380");
  assert.equal(peerUrlsOf({ name: "b", cluster, flags: { "listen-peer-urls": "http://[::]:1" } }), "http://[::]:1");
});

test("open keeps secrets out of the member's flags, and passes certificate files by path", () => {
  const { flags, secrets } = prepareLaunch({ name: "a", cluster, tls, secret: "hush" });
  assert.deepEqual(secrets, { "<secret>": "hush", "<tls.cert>": "certificate", "<tls.key>": "key" });
  assert.ok(flags.includes("--peer-secret-file=<secret>"));
  assert.ok(flags.includes(`--peer-trusted-ca-file=${process.cwd()}/ca.crt`));
});

test("open accepts a file: URL as a path", () => {
  const urls = { dir: new URL("file:///srv/my%20app/data"), restoreFrom: new URL("file:///backup.db"), shared: true };
  assert.deepEqual(prepareLaunch(urls), prepareLaunch({ ...urls, dir: "/srv/my app/data", restoreFrom: "/backup.db" }));
  assert.throws(() => prepareLaunch({ dir: new URL("https://example.org/data") }), /dir must be .* a file: URL/);
});

test("open rejects invalid and conflicting options", () => {
  const cases: readonly [unknown, RegExp][] = [
    ["./data", /the options must be an object/],
    [{ dir: "" }, /dir must be a string that is not empty/],
    [{ shared: true, dir: undefined }, /shared needs dir/],
    [{ heapMb: 1.5 }, /heapMb must be a whole number/],
    [{ cluster }, /name is undefined; allowed: a member of cluster \(a, b, c\)/],
    [{ name: "toString", cluster }, /name is "toString"/],
    [{ name: "a", cluster: ["10.0.0.1:2380"] }, /cluster must be a plain object/],
    [{ name: "a", cluster: { a: undefined } }, /cluster\.a must be a string/],
    [{ name: "a", cluster: { a: "10.0.0.1" } }, /"10\.0\.0\.1": allowed: host:port/],
    [{ name: "a,b", cluster: { "a,b": "10.0.0.1:2380" } }, /must be one word/],
    [{ name: "a", cluster: { a: "http://10.0.0.1:2380" }, tls }, /begins with http:\/\/, but tls is set/],
    [{ name: "a", cluster, tls: { ...tls, key: undefined } }, /tls\.key must be text/],
    [{ secret: "hush" }, /secret protects .* so it needs cluster/],
    [{ tls }, /tls protects .* so it needs cluster/],
    [{ flags: { "data-dir": "data" } }, /the flag data-dir conflicts with the option dir/],
    [{ flags: { "initial-cluster": "a=http://10.0.0.1:2380" } }, /conflicts with the option cluster/],
    [{ name: "a", cluster, secret: "hush", flags: { "peer-secret-file": "file" } }, /conflicts with the option secret/],
    [{ flags: { "config-file": "member.yaml" } }, /would override config-file/],
    [{ flags: { cors: {} } }, /the flag cors must be a string/],
  ];
  for (const [options, message] of cases) assert.throws(() => prepareLaunch(options as OpenOptions), message);
});

test("open rejects an unknown option, and suggests the correct name", () => {
  assert.throws(() => prepareLaunch({ dataDir: "./data" } as OpenOptions), /^TypeError: .*"dataDir".* mean dir\?$/);
});

test("a shared member's cluster fingerprint ignores the member order, but depends on the secret", () => {
  const of = (options: OpenOptions) =>
    prepareLaunch({ dir: "data", shared: true, name: "a", cluster, ...options }).shared;
  assert.deepEqual(of({ cluster: Object.fromEntries(Object.entries(cluster).reverse()) }), of({}));
  assert.notEqual(of({ secret: "one" })?.cluster, of({ secret: "another" })?.cluster);
});

test("isNewer follows the precedence example of the SemVer specification", () => {
  const early = ["alpha", "alpha.1", "alpha.beta", "beta", "beta.2", "beta.11", "rc.1"].map((tag) => `1.0.0-${tag}`);
  const all = ["0.9.0", "0.10.0", ...early, "1.0.0", "1.0.1+build-1"].map((version) => ({ version }));
  for (const [at, one] of all.entries())
    assert.deepEqual(
      all.filter((other) => isNewer(one, other)),
      all.slice(0, at),
    );
});

test("inTermsOfOptions replaces flags with their option names, and leaves other flags unchanged", () => {
  const cases = [
    ["--initial-cluster, --initial-cluster-state", "`cluster`, --initial-cluster-state"],
    ["its own --initial-advertise-peer-urls and --initial-cluster", "its own `cluster`"],
    ["Node's heap (NODE_OPTIONS=--max-old-space-size)", "Node's heap (`heapMb`)"],
    ["--listen-peer-urls: cannot listen on a:1", "cannot listen on a:1"],
  ] as const;
  for (const [message, expected] of cases) assert.equal(inTermsOfOptions(message, []), expected);
});

test("inTermsOfOptions does not rewrite flag-like text inside a path or its parent directory", () => {
  for (const name of ["preview--name", "--name", "my --name", "copy (--data-dir)", "a --name b --name"]) {
    const rest = `/srv/${name}/data: cannot create /srv/${name}; correct`;
    assert.equal(inTermsOfOptions(`--data-dir ${rest} --name`, [`/srv/${name}/data`]), `\`dir\` ${rest} \`name\``);
  }
});

test("a `cluster` that differs from the recorded one gives a warning", () => {
  const recorded = { ownUrls: ["http://10.0.0.1:2380"], otherUrls: ["http://10.0.0.2:2380"], beganAndIsAlone: false };
  const compare = (b: string) => compareCluster(configOf({ name: "a", cluster: { b, a: cluster.a } }), recorded);
  assert.deepEqual(compare("10.0.0.2:2380"), {});
  assert.match(compare("10.0.0.9:2380").warning ?? "", /applies only at the first start/);
});
