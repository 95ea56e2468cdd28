// A single-member cluster in a memory cgroup, with a connection for setting up data and for small calls.
import assert from "node:assert/strict";
import {
  create,
  type DescMessage,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from "@bufbuild/protobuf";
import { KV, Lease } from "../../../src/protocol/etcd/proto/index.ts";
import { MemoryCgroup } from "../../deploy/cgroup.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../support/cluster/member-process.ts";
import { Channel } from "../../support/wire/channel.ts";
import { PeakMemory } from "./peak-memory.ts";

/** Stores data that a row needs. */
export type Fixture = (member: LimitedMember) => Promise<unknown>;

interface TypedMethod<Input extends DescMessage, Output extends DescMessage> {
  readonly parent: { readonly typeName: string };
  readonly name: string;
  readonly input: Input;
  readonly output: Output;
}

const CALL_TIMEOUT_MS = 30_000;
const PROBE_KEY = Buffer.from("probe");
const PROBE_LEASE = 1_000_000n;

export class LimitedMember implements AsyncDisposable {
  readonly process: MemberProcess;
  readonly peak: PeakMemory;
  /** Sent with every call, once a fixture has enabled authentication. */
  token: string | undefined;
  readonly #channel: Channel;
  readonly #resources: AsyncDisposableStack;
  readonly #loaded = new Set<Fixture>();

  private constructor(process: MemberProcess, peak: PeakMemory, channel: Channel, resources: AsyncDisposableStack) {
    this.process = process;
    this.peak = peak;
    this.#channel = channel;
    this.#resources = resources;
  }

  static async start(limitBytes: number): Promise<LimitedMember> {
    await using resources = new AsyncDisposableStack();
    const { directory } = resources.use(new MemoryCgroup(limitBytes));
    const cluster = resources.use(await Cluster.create({ product: "keelson" }));
    const process = cluster.member(0);
    process.prefix = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', directory];
    process.reportsExit = false;
    await cluster.startMembers();
    const peak = resources.use(await PeakMemory.watch(process.pid ?? assert.fail("the member has exited")));
    const channel = resources.adopt(await Channel.connect(process.clientUrl), (opened) => opened.close());
    await call(channel, Lease.method.leaseGrant, { ID: PROBE_LEASE, TTL: 3600n });
    await call(channel, KV.method.put, { key: PROBE_KEY, value: PROBE_KEY });
    return new LimitedMember(process, peak, channel, resources.move());
  }

  /** Rejects unless the call succeeds. */
  call<Input extends DescMessage, Output extends DescMessage>(
    method: TypedMethod<Input, Output>,
    request: MessageInitShape<Input>,
  ): Promise<MessageShape<Output>> {
    return call(this.#channel, method, request, this.token);
  }

  /** Runs a fixture, unless this member already has its data. */
  async load(fixture: Fixture): Promise<void> {
    if (!this.#loaded.has(fixture)) await fixture(this);
    this.#loaded.add(fixture);
  }

  /** Rejects unless a small linearizable get and a lease renewal succeed. */
  async probe(): Promise<void> {
    const [{ kvs }, { TTL }] = await Promise.all([
      this.call(KV.method.range, { key: PROBE_KEY }),
      this.call(Lease.method.leaseKeepAlive, { ID: PROBE_LEASE }),
    ]);
    assert.equal(kvs.length, 1, "the small get found no key");
    assert.ok(TTL > 0n, "the lease was not renewed");
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#resources.disposeAsync();
  }
}

async function call<Input extends DescMessage, Output extends DescMessage>(
  channel: Channel,
  { parent, name, input, output }: TypedMethod<Input, Output>,
  request: MessageInitShape<Input>,
  token?: string,
): Promise<MessageShape<Output>> {
  const message = toBinary(input, create(input, request));
  const answer = await channel.call(`/${parent.typeName}/${name}`, message, { timeoutMs: CALL_TIMEOUT_MS, token });
  if (!answer.ok) throw new Error(`${name} failed with code ${answer.code}: ${answer.message}`);
  return fromBinary(output, answer.bytes);
}
