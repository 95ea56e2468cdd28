// Tests the spellings that users and templates produce: which are accepted, which cause a warning, and what advice an
// error gives.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { temporaryDirectory } from "../../../test/support/temporary-directory.ts";
import { type LoadedConfig, loadConfig } from "./server-config.ts";

const directory = temporaryDirectory();

const load = (...words: string[]): LoadedConfig => loadConfig(words, {});

/** Loads a configuration file, and replaces its path with FILE in the warnings. */
function loadFile(...lines: string[]): LoadedConfig {
  const file = path.join(directory, "member.yaml");
  writeFileSync(file, lines.join("\n"));
  const { config, warnings } = load("--config-file", file);
  return { config, warnings: warnings.map((line) => line.replaceAll(file, "FILE")) };
}

function assertRefused(run: () => unknown, message: RegExp): void {
  assert.throws(run, { name: "ServerConfigError", message });
  assert.throws(run, { message: /^[^\r\n]*$/ });
}

test("list flags tolerate spaces and empty elements, but need at least one element", () => {
  const expected = [
    { name: "a", peerUrls: ["http://h:1"] },
    { name: "b", peerUrls: ["http://h:2"] },
  ];
  for (const text of ["a=http://h:1,b=http://h:2,", ",a=http://h:1,, b= HTTP://h:2,\n"])
    assert.deepEqual(load(`--initial-cluster=${text}`).config.initialCluster, expected, text);
  assert.deepEqual(load("--advertise-client-urls=http://h:1,").config.advertiseClientUrls, ["http://h:1"]);
  assertRefused(() => load("--initial-cluster=,"), /name=URL pairs/);
  assertRefused(() => load("--listen-client-urls=,"), /allowed: URLs/);
});

test("duplicate listen URLs are merged", () => {
  const { listenPeerUrls } = load("--listen-peer-urls=http://127.0.0.1:1,http://127.0.0.1:1/").config;
  assert.deepEqual(listenPeerUrls, [{ url: "http://127.0.0.1:1", host: "127.0.0.1", port: 1 }]);
});

test("numbers and durations have Go's spellings", () => {
  for (const text of ["4096", "4_096", "+4096", "0x1000"])
    assert.equal(load(`--quota-backend-bytes=${text}`).config.quotaBytes, 4096, text);
  assert.equal(load("--corrupt-check-time=1m.5s").config.corruptCheckMs, 60_500);
  assertRefused(() => load("--quota-backend-bytes=8GB"), /without a unit, such as 8589934592 for 8 GiB/);
});

test("empty and zero flag values select the default, as in etcd", () => {
  const empty = ["auto-compaction-mode", "auto-compaction-retention", "metrics", "log-level", "advertise-client-urls"];
  const zero = ["bcrypt-cost", "watch-progress-notify-interval"];
  assert.deepEqual(load(...empty.map((name) => `--${name}=`), ...zero.map((name) => `--${name}=0`), "--"), load());
  assert.deepEqual(loadFile(...zero.map((name) => `${name}: 0`)), load());
});

test("peer-client-cert-auth in peer-transport-security is ignored in favor of the CA file, as in etcd", () => {
  const lines = ["peer-transport-security:", "  peer-client-cert-auth: true"];
  assert.deepEqual(loadFile(...lines, "name: default"), {
    config: load().config,
    warnings: [
      "FILE, line 2: peer-client-cert-auth in peer-transport-security is ignored, as in etcd; in this section the key is client-cert-auth",
    ],
  });
  assert.equal(loadFile(...lines, "  trusted-ca-file: ca.crt").config.security.peers.requiresCertificate, true);
});

test("a full flag name in a configuration section applies, unless the section also has the correct key", () => {
  const lines = ["peer-transport-security:", "  peer-trusted-ca-file: long.crt", "  peer-cert-allowed-cn: member"];
  const { config, warnings } = loadFile(...lines);
  const { caFile, allowedCommonNames } = config.security.peers;
  assert.deepEqual([caFile, allowedCommonNames], ["long.crt", ["member"]]);
  assert.match(warnings[1] ?? "", /is read as --peer-cert-allowed-cn, although etcd ignores it; .* is allowed-cn$/);
  assert.equal(loadFile(...lines.toSpliced(1, 0, "  trusted-ca-file: a.crt")).config.security.peers.caFile, "a.crt");
});

test("a top-level key that is indented below the section for peers is ignored, as in etcd", () => {
  const { config, warnings } = loadFile("peer-transport-security:", "  force-new-cluster: true");
  assert.equal(config.forceNewCluster, false);
  assert.match(warnings.join(), /force-new-cluster in peer-transport-security is ignored.*move it to the top level/);
});

test("etcd 3.3's ca-file is ignored if trusted-ca-file is set, and rejected otherwise", () => {
  const lines = ["peer-transport-security:", "  ca-file: old.crt"];
  const { config, warnings } = loadFile(...lines, "  trusted-ca-file: new.crt");
  assert.equal(config.security.peers.caFile, "new.crt");
  assert.deepEqual(warnings, ["peer-ca-file in FILE is ignored: --peer-trusted-ca-file replaces it"]);
  assertRefused(() => loadFile(...lines), /not supported: use --peer-trusted-ca-file/);
});

test("the last of several duplicate YAML keys or sections wins, with a warning", () => {
  const { config, warnings } = loadFile("name: a", "snapshot-count: 5", "name: b");
  assert.deepEqual([config.name, warnings], ["b", ['FILE, line 3: "name" is repeated; line 1 is ignored']]);
  const section = "client-transport-security:";
  const twice = loadFile(section, "  trusted-ca-file: ca.crt", section, "  auto-tls: false");
  assert.deepEqual([twice.config.security.clients.caFile, twice.warnings.length], [undefined, 1]);
  assert.deepEqual(loadFile("trusted-ca-file: a.crt", section, "  trusted-ca-file: b.crt").warnings, [
    'FILE, line 3: --trusted-ca-file is set twice; "a.crt" is ignored',
  ]);
});

test("a file may use anchors, merge keys, y and n, and end with an empty document", () => {
  const { config, warnings } = loadFile(
    "---",
    "strict-reconfig-check: n",
    "client-transport-security: &tls { cert-file: c.crt, key-file: c.key, trusted-ca-file: ca.crt }",
    "peer-transport-security: { trusted-ca-file: peers.crt, <<: *tls }",
    "---",
  );
  const { certificate, caFile } = config.security.peers;
  assert.deepEqual([certificate, caFile], [{ certFile: "c.crt", keyFile: "c.key" }, "peers.crt"]);
  assert.deepEqual([config.strictReconfigCheck, warnings], [false, []]);
});

test("a YAML comment may follow a closing quote without a space", () => {
  assert.deepEqual(
    loadFile("name: 'a'#remark", "cors: [b]#remark", "wal-dir: c#d"),
    load("--name=a", "--cors=b", "--wal-dir=c#d"),
  );
});

test("an unquoted string that YAML parses as another type is converted, with a warning", () => {
  const changes = {
    "01": "1",
    "1.10": "1.1",
    "0x1F": "31",
    "1e3": "1000",
    "+7": "7",
    True: "true",
    ".inf": "Infinity",
  };
  for (const [written, read] of Object.entries({ ...changes, "12345678901234567891": "12345678901234567000" })) {
    const { config, warnings } = loadFile(`initial-cluster-token: ${written}`);
    assert.equal(config.initialClusterToken, read);
    assert.deepEqual(warnings, [
      `FILE, line 1: initial-cluster-token: YAML reads ${written} as ${read}; write "${written}" in quotes to keep it`,
    ]);
    assert.deepEqual(loadFile(`initial-cluster-token: "${written}"`), load(`--initial-cluster-token=${written}`));
  }
  assert.match(loadFile("name: a", "data-dir: ~").warnings.join(), /YAML reads ~ as no value/);
  assert.match(loadFile("host-whitelist: [a, 10.10]").warnings.join(), /YAML reads 10.10 as 10.1/);
  assert.match(loadFile("snapshot-count: 010").warnings.join(), /010 is read as 10, but as octal by etcd/);
  assert.match(loadFile("name: !secret a").warnings.join(), /line 1: Unresolved tag/);
  assert.deepEqual(loadFile("name: 7", "quota-backend-bytes: 8e9", "pre-vote: True", "wal-dir:").warnings, []);
});

test("an empty configuration file causes a warning", () => {
  for (const text of ["", "\n", "# name: a", "---", "{}", "name:", "\uFEFF"])
    assert.deepEqual(loadFile(text).warnings, ["--config-file FILE is empty: it has no setting with a value"], text);
});

test("values with ~, quotes, whitespace or $VARIABLE are kept literally, with a warning", () => {
  const { config, warnings } = loadFile("data-dir: ~/keelson");
  assert.equal(config.dataDir, "~/keelson");
  assert.match(warnings.join(), /^data-dir in FILE is "~\/keelson": ~ is not expanded/);
  for (const word of ["--wal-dir=~bob/w", "--log-outputs=stderr, ~/log", "--peer-secret-file=~/s", "--access-log=~/a"])
    assert.match(load(word).warnings.join(), /~ is not expanded/, word);
  const expected = { "a\r": /"a\\r": the white space/, '"a"': /the quotes are part/, $HOSTNAME: /not expanded/ };
  for (const [name, warning] of Object.entries(expected)) {
    const loaded = loadConfig([], { ETCD_NAME: name });
    assert.equal(loaded.config.name, name);
    assert.match(loaded.warnings.join(), warning);
  }
  assert.deepEqual(load("--data-dir=/a/~b", "--name=~a").warnings, []);
});

test("a log destination such as off remains a file name, with a warning", () => {
  for (const word of ["off", "None", "false", "true", "disabled", "0"]) {
    const { config, warnings } = loadFile(`access-log: ${word}`);
    assert.equal(config.accessLog, word);
    assert.match(warnings.join(), /^access-log in FILE is ".*": this is a file name; omit the setting/, word);
  }
  assert.match(load("--log-outputs=off").warnings.join(), /this is a file name/);
  for (const path of ["./off", "office.log", "stdout", ""]) assert.deepEqual(load(`--access-log=${path}`).warnings, []);
});

test("a quota above 64 GiB gets a warning", () => {
  assert.deepEqual(load(`--quota-backend-bytes=${2 ** 36}`).warnings, []);
  assert.equal(load(`--quota-backend-bytes=${2 ** 37}`).config.quotaBytes, 2 ** 37);
  for (const text of [2 ** 36 + 1, "9223372036854775807", -1, -2])
    assert.match(load(`--quota-backend-bytes=${text}`).warnings.join(), /the store supports at most 64 GiB/);
});

test("an unknown setting is rejected with a spelling suggestion", () => {
  assertRefused(() => load("--data-dri=d"), /no flag --data-dri; did you mean --data-dir\?/);
  assertRefused(() => load("--port=1"), /did you mean --listen-client-urls\?/);
  assertRefused(() => loadFile("", "data_dir: d"), /line 2: there is no setting "data_dir"; did you mean data-dir\?/);
  assertRefused(() => loadFile("peer-transport-securty: { auto-tls: true }"), /mean peer-transport-security\?/);
  assertRefused(
    () => loadFile("peer-transport-security:", "  cert-fiel: c.crt"),
    /no setting "cert-fiel" in peer-transport-security; did you mean cert-file\?$/,
  );
  for (const key of ["constructor", "__proto__"]) assertRefused(() => loadFile(`${key}: a`), /there is no setting/);
  assertRefused(() => loadConfig([], { ETCD_DATADIR: "d" }), /did you mean ETCD_DATA_DIR\?$/);
});

test("a stray command-line argument is rejected with advice", () => {
  assertRefused(() => load("--auto-tls", "false"), /write --auto-tls=false$/);
  assertRefused(
    () => load("--name", "--data-dir", "d"),
    /--name is missing its value, so --data-dir was read as the value$/,
  );
  assertRefused(() => load("\u2013name", "a"), /typographic dash/);
  assertRefused(() => load("--cors", "a,", "b"), /remove the space after the comma$/);
  assertRefused(() => load("member.yaml"), /write --config-file member.yaml$/);
  assertRefused(() => load("--name a"), /was passed as a single argument; write --name=a$/);
  assertRefused(() => load("--snapshot-count=5\r\n"), /is "5\\r\\n"; allowed/);
});

test("a configuration file with invalid YAML is rejected with advice", () => {
  assertRefused(() => loadFile("# member", 'ETCD_NAME="a"', 'ETCD_DATA_DIR="d"'), /EnvironmentFile=/);
  assertRefused(() => loadFile("name:\u00a0a", "data-dir: d"), /line 1: replace the no-break space/);
  assertRefused(() => loadFile("socket-options:", "\u00a0\u00a0reuse-port: true"), /line 2: replace the no-break/);
  assertRefused(() => loadFile("```yaml", "name: a", "```"), /line 1: remove the Markdown fence$/);
  assertRefused(() => loadFile("peer-transport-security:", "\tauto-tls: true"), /line 2: indent with spaces/);
  assertRefused(() => loadFile("name: a", "data-dir:d"), /line 2: put a space after the colon$/);
  assertRefused(() => loadFile("name=a"), /write "name: value"/);
  assertRefused(() => loadFile("cors: *"), /put the value in quotes$/);
  assertRefused(() => loadFile("name: a", "---", "name: b"), /line 2: a second YAML document/);
  for (const line of ["name: { a: b }", "name: *nowhere", "name: [[a]]", "socket-options: &a { <<: *a }"])
    assertRefused(() => loadFile(line), /must be a string/);
});
