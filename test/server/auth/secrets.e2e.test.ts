// Passwords, tokens, values and private keys must never appear in a member's logs or diagnostic endpoints (compare
// CVE-2021-28235).
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { type TestContext, test } from "node:test";
import tls from "node:tls";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { TestAuthority } from "../../support/pki/openssl-authority.ts";
import { Channel } from "../../support/wire/channel.ts";
import type { Message } from "../../support/wire/messages.ts";
import { encode } from "../../support/wire/protobuf.ts";
import { callRpc, type RequestOf, type Rpc } from "../../support/wire/rpcs.ts";

/** A marker that is part of every password, value and forged token in this test. */
const MARK = "hush-hush-hush";
const [PASSWORD, NEXT_PASSWORD, WRONG_PASSWORD] = [`${MARK}-1`, `${MARK}-2`, `${MARK}-3`];
/** A key name, which the access log may contain. It is a positive control for the search. */
const PUBLIC_KEY_NAME = "no-secret-at-all";

/** Returns the encodings in which a text could appear in a log: plain, as bytes, or in base64 at any alignment. */
function formsOf(text: string): readonly string[] {
  const bytes = Buffer.from(text);
  const inBase64 = [0, 1, 2].map((before) =>
    Buffer.concat([Buffer.alloc(before), bytes])
      .toString("base64")
      .slice(Math.ceil((before * 8) / 6), Math.floor(((before + bytes.length) * 8) / 6)),
  );
  const numbers = [...bytes];
  return [
    text,
    bytes.toString("hex"),
    numbers.join(","),
    numbers.map((byte, at) => `"${at}":${byte}`).join(","),
    ...inBase64,
  ];
}

const isIn = (text: string, output: string): boolean => formsOf(text).some((form) => output.includes(form));

/** Starts a member with the most verbose logging, and with every kind of secret file. */
async function startVerboseMember(
  t: TestContext,
): Promise<{ member: MemberProcess; secureUrl: string; keys: readonly string[] }> {
  const authority = new TestAuthority();
  const [own, tokens] = [authority.issue("member"), authority.issue("tokens")];
  const peerSecretFile = authority.file("secret");
  writeFileSync(peerSecretFile, `${MARK}-of-all-members-of-this-cluster`);
  const cluster = await Cluster.create({
    product: "keelson",
    flags: [
      ...["--log-level=debug", "--access-log=stdout", "--warning-apply-duration=1ms", "--bcrypt-cost=4"],
      ...[`--cert-file=${own.certFile}`, `--key-file=${own.keyFile}`, `--peer-secret-file=${peerSecretFile}`],
      `--auth-token=jwt,sign-method=ES256,priv-key=${tokens.keyFile}`,
      ...["--discovery-password", PASSWORD, "-discovery-password", PASSWORD, `--discovery-password=${PASSWORD}`],
      ...[`-discovery-user=ann:${PASSWORD}`, `--initial-cluster-token=${MARK}`],
      `--discovery-cacert=http://127.0.0.1:1,http://ann:${PASSWORD}@${MARK}@127.0.0.1:2/ca`,
    ],
  });
  t.after(() => cluster.stop());
  const member = cluster.member(0);
  const [port] = await freePorts(1);
  const secureUrl = `https://127.0.0.1:${port}`;
  member.addFlags("--listen-client-urls", `${member.clientUrl},${secureUrl}`);
  member.start();
  await member.ready();
  const keys = [own, tokens].flatMap(({ key }) =>
    key
      .toString()
      .split("\n")
      .filter((line) => /^[\w+/=]{20,}$/.test(line)),
  );
  return { member, secureUrl, keys };
}

/** Sends passwords, tokens and values in both valid and invalid requests. Returns the issued tokens. */
async function useSecrets({ clientUrl }: MemberProcess): Promise<readonly string[]> {
  const channel = await Channel.connect(clientUrl);
  const tokens: string[] = [];
  const call = <R extends Rpc>(rpc: R, request: RequestOf<R>, token = tokens.at(-1)) =>
    callRpc(channel, rpc, request, { token });
  const signIn = async (name: string, password: string) => {
    const answer = await call("Authenticate", { name, password });
    if (answer.ok) tokens.push(answer.response.token ?? "");
    return answer.ok;
  };
  for (const name of ["root", "ann"]) await call("UserAdd", { name, password: PASSWORD });
  await call("UserGrantRole", { user: "root", role: "root" });
  await call("AuthEnable", {});
  assert.deepEqual([await signIn("ann", WRONG_PASSWORD), await signIn("nobody", PASSWORD)], [false, false]);
  assert.deepEqual([await signIn("ann", PASSWORD), await signIn("root", PASSWORD)], [true, true]);
  await call("UserAdd", { name: "ann", password: NEXT_PASSWORD });
  await call("UserChangePassword", { name: "ann", password: NEXT_PASSWORD });
  assert.ok((await call("Put", { key: PUBLIC_KEY_NAME, value: MARK })).ok);
  const compare = [{ key: PUBLIC_KEY_NAME, target: 3, value: MARK }];
  await call("Txn", { compare, success: [{ request_put: { key: PUBLIC_KEY_NAME, value: MARK, prev_kv: true } }] });
  for (const token of [tokens[0], `${tokens[0]}${MARK}`, MARK])
    await call("Put", { key: PUBLIC_KEY_NAME, value: MARK }, token);
  await call("Put", { key: PUBLIC_KEY_NAME, value: MARK.repeat(200_000) });
  await call("Put", { value: MARK, lease: 7 });
  await sendBroken(channel, clientUrl, tokens);
  channel.close();
  return tokens;
}

/** Sends truncated and malformed requests. */
async function sendBroken(channel: Channel, clientUrl: string, tokens: readonly string[]): Promise<void> {
  const put: Message<"PutRequest"> = { key: PUBLIC_KEY_NAME, value: MARK };
  const signIn = encode("AuthenticateRequest", { name: "ann", password: WRONG_PASSWORD });
  await channel.call("/etcdserverpb.KV/Put", encode("PutRequest", put).subarray(0, -1));
  await channel.call("/etcdserverpb.Auth/Authenticate", signIn.subarray(0, -1));
  await channel.call("/etcdserverpb.Auth/Nothing", signIn);
  const json = JSON.stringify({ name: "ann", password: WRONG_PASSWORD });
  const bodies = [json, json.slice(0, -2), `${json}}`, json.replace("{", "{{"), json.replace("name", "nom"), MARK];
  for (const path of ["/v3/auth/authenticate", "/v3/auth/user/add", "/v3/kv/put", "/metrics"]) {
    for (const authorization of [tokens.at(-1) ?? "", `Bearer ${MARK}`, `Basic ${btoa(`ann:${WRONG_PASSWORD}`)}`]) {
      const headers = { authorization };
      for (const body of bodies) await fetch(`${clientUrl}${path}?token=${MARK}`, { method: "POST", headers, body });
    }
  }
}

/** Connects with a completed TLS handshake, with a failed handshake, and without TLS. */
async function useTls(url: string): Promise<void> {
  const { port } = new URL(url);
  for (const options of [{ rejectUnauthorized: false }, { ca: [] }]) {
    const socket = tls.connect({ host: "127.0.0.1", port: Number(port), ...options }, () =>
      socket.end(`${MARK}\r\n\r\n`),
    );
    await new Promise((resolve) => socket.on("error", resolve).on("close", resolve).resume());
  }
  await fetch(url.replace("https:", "http:"), { headers: { authorization: MARK } }).catch(() => undefined);
}

test("no secret is in the log, the access log, the metrics or an error", async (t) => {
  const { member, secureUrl, keys } = await startVerboseMember(t);
  const tokens = await useSecrets(member);
  await useTls(secureUrl);
  const paths = ["/metrics", "/debug/vars", "/health", "/readyz?verbose", "/version"];
  const shown = await Promise.all(paths.map(async (path) => (await fetch(`${member.clientUrl}${path}`)).text()));
  await member.stop();
  member.start(); // with users and keys in its store
  await member.ready();
  await member.stop();
  const output = [member.log, ...shown].join("\n");

  assert.ok(isIn(PUBLIC_KEY_NAME, output), "the access log contains the key");
  assert.match(output, /^etcd_server_has_leader 1$/m);
  assert.match(output, /--discovery-password is ignored/);
  assert.ok(output.includes('"--discovery-cacert=http://127.0.0.1:1,http://ann:***@127.0.0.1:2/ca"'));
  assert.ok(keys.length >= 4 && tokens.length === 2);
  const signatures = tokens.map((token) => token.split(".").at(-1) ?? token);
  for (const secret of [MARK, "$2a$04$", ...signatures, ...keys]) {
    const line = output.split("\n").find((one) => isIn(secret, one));
    assert.equal(line, undefined, `${secret} was leaked`);
  }
});
