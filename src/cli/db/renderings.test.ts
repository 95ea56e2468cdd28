// Tests output that is hard to produce from the command line. test/cli compares the other output with etcdctl's.
import assert from "node:assert/strict";
import { test } from "node:test";
import { create } from "@bufbuild/protobuf";
import {
  AlarmResponseSchema,
  AlarmType,
  AuthRoleListResponseSchema,
  AuthUserGetResponseSchema,
  AuthUserListResponseSchema,
  Event_EventType,
  MemberAddResponseSchema,
  MemberListResponseSchema,
  RangeResponseSchema,
  StatusResponseSchema,
  TxnResponseSchema,
  WatchResponseSchema,
} from "../../protocol/etcd/proto/index.ts";
import { rolesRendering, userRendering, usersRendering } from "./output/auth-renderings.ts";
import { healthLine, healthRendering, statusRendering } from "./output/endpoint-renderings.ts";
import { writeJson } from "./output/go-json.ts";
import { rangeRendering, txnRendering, watchRendering } from "./output/kv-renderings.ts";
import { alarmsRendering, memberAddedRendering, membersRendering } from "./output/member-renderings.ts";
import { FORMATS, type Format, type Rendering, render } from "./output/rendering.ts";

const text = (rendering: Rendering, format: Format, hex = false): string =>
  Buffer.from(render(rendering, { format, hex })).toString();
const header = { clusterId: 1n, memberId: 2n, revision: 3n, raftTerm: 4n };
const key = Buffer.from("k");

test("binary keys and values are printed byte for byte", () => {
  const value = Uint8Array.of(0xff, 0x00, 0xc3);
  const response = create(RangeResponseSchema, { header, kvs: [{ key, value, lease: 255n }], count: 1n });
  assert.deepEqual([...render(rangeRendering(response), { format: "simple", hex: false })], [...key, 10, ...value, 10]);
  assert.equal(text(rangeRendering(response, { valuesOnly: true }), "simple", true), "\\xff\\x00\\xc3\n");
  assert.match(text(rangeRendering(response), "table"), /│ k {3}│ "\\xff\\x00\\xc3" │ .* │ ff {4}│/);
});

test("--count-only prints the count in the simple, table and JSON formats", () => {
  const rendering = rangeRendering(create(RangeResponseSchema, { header, count: 42n }), { countOnly: true });
  assert.equal(text(rendering, "simple"), "42\n");
  assert.match(text(rendering, "table"), /COUNT[\s\S]*42/);
  assert.equal(
    text(rendering, "json"),
    '{"header":{"cluster_id":1,"member_id":2,"revision":3,"raft_term":4},"count":42}\n',
  );
});

test("a watch event prints the previous key-value pair before the current pair", () => {
  const response = create(WatchResponseSchema, {
    header,
    events: [{ type: Event_EventType.DELETE, kv: { key, modRevision: 3n }, prevKv: { key, value: Buffer.from("v") } }],
  });
  assert.equal(text(watchRendering(response), "simple"), "DELETE\nk\nv\nk\n\n");
  assert.equal(
    text(watchRendering(response), "json"),
    '{"Header":{"cluster_id":1,"member_id":2,"revision":3,"raft_term":4},' +
      '"Events":[{"type":1,"kv":{"key":"aw==","mod_revision":3},"prev_kv":{"key":"aw==","value":"dg=="}}],' +
      '"CompactRevision":0,"Canceled":false,"Created":false}\n',
  );
  assert.match(text(watchRendering(response), "fields"), /"Type" : DELETE\n"PrevKey" : "k"\n/);
});

test("a nested transaction's response is printed inside the outer response", () => {
  const inner = { case: "responseTxn", value: { succeeded: true } } as const;
  const response = create(TxnResponseSchema, { header, responses: [{ response: inner }] });
  assert.equal(text(txnRendering(response), "simple"), "FAILURE\n\nSUCCESS\n");
  assert.match(text(txnRendering(response), "json"), /"responses":\[{"Response":{"ResponseTxn":{"succeeded":true}}}]/);
});

test("member add prints the new member's environment, with its name in ETCD_INITIAL_CLUSTER", () => {
  const response = create(MemberAddResponseSchema, {
    header: { clusterId: 0xabcn },
    member: { ID: 0x1fn, peerURLs: ["http://c:1", "http://d:1"] },
    members: [
      { ID: 0x1fn, peerURLs: ["http://c:1", "http://d:1"] },
      { ID: 0x2fn, name: "old", peerURLs: ["http://o:1"] },
    ],
  });
  assert.equal(
    text(memberAddedRendering("new", response), "simple"),
    `Member               1f added to cluster              abc

ETCD_NAME="new"
ETCD_INITIAL_CLUSTER="new=http://c:1,new=http://d:1,old=http://o:1"
ETCD_INITIAL_ADVERTISE_PEER_URLS="http://c:1,http://d:1"
ETCD_INITIAL_CLUSTER_STATE="existing"
`,
  );
});

test("an alarm is printed as in etcdctl, including the trailing space", () => {
  const response = create(AlarmResponseSchema, { alarms: [{ memberID: 5n, alarm: AlarmType.CORRUPT }] });
  assert.equal(text(alarmsRendering(response), "simple"), "memberID:5 alarm:CORRUPT \n");
  assert.equal(text(alarmsRendering(response), "json"), '{"alarms":[{"memberID":5,"alarm":2}]}\n');
});

test("endpoint status shows whether the member is the leader, and lists its errors", () => {
  const status = create(StatusResponseSchema, {
    header: { memberId: 0xan },
    leader: 0xan,
    version: "3.5.0",
    dbSize: 20_480n,
    raftTerm: 2n,
    raftIndex: 9n,
    raftAppliedIndex: 8n,
    errors: ["one", "two"],
  });
  const rendering = statusRendering([{ endpoint: "h:1", status }]);
  assert.equal(text(rendering, "simple"), "h:1, a, 3.5.0, 20 kB, true, false, 2, 9, 8, one, two\n");
  assert.match(text(rendering, "fields"), /"Errors" : \[one two]\n"Endpoint" : "h:1"\n\n$/);
});

test("endpoint health prints only healthy endpoints to standard output in the simple format", () => {
  const rendering = healthRendering([
    { endpoint: "a:1", tookMs: 1.5, error: undefined },
    { endpoint: "b:1", tookMs: 5000, error: "too late" },
  ]);
  assert.equal(text(rendering, "simple"), "a:1 is healthy: successfully committed proposal: took = 1.5ms\n");
  assert.equal(
    text(rendering, "json"),
    '[{"endpoint":"a:1","health":true,"took":"1.5ms"},{"endpoint":"b:1","health":false,"took":"5s","error":"too late"}]\n',
  );
});

test("JSON output uses Go's escapes and keeps the precision of 64-bit integers", () => {
  assert.equal(
    writeJson({ "<&>": [18_446_744_073_709_551_615n, "\u2028\b\f", true, null] }),
    '{"\\u003c\\u0026\\u003e":[18446744073709551615,"\\u2028\\u0008\\u000c",true,null]}',
  );
});

test("on a terminal, control characters in keys and values are escaped, except for newlines", () => {
  const response = create(RangeResponseSchema, { kvs: [{ key, value: Buffer.from("é\n\u001b[2J") }] });
  const output = render(rangeRendering(response), { format: "simple", hex: false, isTerminal: true });
  assert.equal(output, "k\né\n\\u001b[2J\n");
});

test("names and messages from a server can't add a line or control the terminal, in any format", () => {
  const outputsWith = (name: string): readonly string[] => {
    const members = [{ ID: 1n, name, peerURLs: [name], clientURLs: [name] }];
    const failing = { endpoint: name, tookMs: 1, error: name };
    const renderings = [
      membersRendering(create(MemberListResponseSchema, { members })),
      memberAddedRendering("new", create(MemberAddResponseSchema, { members })),
      statusRendering([{ endpoint: name, status: create(StatusResponseSchema, { version: name, errors: [name] }) }]),
      healthRendering([failing, { ...failing, error: undefined }]),
      usersRendering(create(AuthUserListResponseSchema, { users: [name] })),
      userRendering(name, create(AuthUserGetResponseSchema, { roles: [name] })),
      rolesRendering(create(AuthRoleListResponseSchema, { roles: [name] })),
    ];
    return [
      healthLine(failing),
      ...renderings.flatMap((rendering) => FORMATS.map((format) => text(rendering, format))),
    ];
  };
  const lineCounts = (outputs: readonly string[]) => outputs.map((output) => output.split("\n").length);
  const outputs = outputsWith("a\nforged\r\u001b[31m\u009b\u202e");
  assert.deepEqual(lineCounts(outputs), lineCounts(outputsWith("a")));
  for (const output of outputs) assert.doesNotMatch(output, /[^\P{C}\n]/u);
});
