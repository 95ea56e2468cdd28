// Three member processes with users, TLS, a peer secret and marked data. Member 1 leads, and the proxies can withhold
// messages from any member.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { decodeProposal } from "../../../../src/db/replica/commands/command-codec.ts";
import { Cluster as ClusterService, Maintenance } from "../../../../src/protocol/etcd/proto/index.ts";
import { type CertifiedKey, createAuthority, issueCertificate } from "../../../../src/server/certificates/index.ts";
import { dataLayout, readIdentity } from "../../../../src/server/identity/index.ts";
import { readLog } from "../../../../src/server/storage/read-only-files.ts";
import { Cluster } from "../../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../../support/cluster/member-process.ts";
import type { PeerProxies } from "../../../support/cluster/peer-proxies.ts";
import { freePorts } from "../../../support/cluster/ports.ts";
import { eventually } from "../../../support/eventually.ts";
import { callWith } from "../../../support/wire/certificates.ts";
import { Admin } from "./admin.ts";
import { BCRYPT_COST, type History, type Targets, UNPERMITTED_USER, writeHistory } from "./history.ts";
import { deliverAll, peerFilter, type Rule } from "./peer-filter.ts";
import { Secrets, Stage } from "./secrets.ts";

export type TokenKind = "simple" | "jwt";

/** The ports of a member. Its client port serves with and without TLS. */
export type Ports = Readonly<Record<"client" | "metrics" | "peer", number>>;

/** The maximum election timeout, so that a busy machine causes neither elections nor request timeouts. */
const STEADY = "--election-timeout=50000";
/** For a member that has to reach a timeout. The others ignore its elections while they have a leader. */
export const QUICK = "--election-timeout=1000";

export const TOKEN_TTL_SECONDS = 3600;

const authority = await createAuthority();
export const CA = authority.cert;
export const CERTIFICATES = {
  member: await issueCertificate(authority, { name: "member", hosts: ["127.0.0.1"] }),
  root: await issueCertificate(authority, { name: "root" }),
  unpermitted: await issueCertificate(authority, { name: UNPERMITTED_USER.name }),
  stranger: await issueCertificate(authority, { name: "stranger" }),
} satisfies Record<string, CertifiedKey>;

export class GuardedCluster {
  readonly tokenKind: TokenKind;
  readonly secrets = new Secrets();
  readonly jwtKey = this.secrets.mark({ kind: "JWT key" });
  readonly members: readonly [MemberProcess, MemberProcess, MemberProcess];
  /** A root connection to member 1. */
  readonly admin: Admin;
  readonly links: PeerProxies;
  /** The index of the last log entry of each stage that has ended. */
  readonly lastIndexes = new Map<Stage, number>();
  readonly #cluster: Cluster;
  readonly #sparePorts: readonly number[];
  readonly #rules = new Map<MemberProcess | undefined, Rule>();
  #history: History | undefined;
  #tokenKeys: readonly Uint8Array[] = [];

  private constructor(cluster: Cluster, tokenKind: TokenKind, sparePorts: readonly number[]) {
    assert.ok(cluster.links !== undefined);
    this.#cluster = cluster;
    this.#sparePorts = sparePorts;
    this.tokenKind = tokenKind;
    this.links = cluster.links;
    this.members = [cluster.member(0), cluster.member(1), cluster.member(2)];
    this.admin = new Admin(secureUrl(this.members[0]));
    const common = this.#commonFlags();
    for (const [at, member] of this.members.entries()) {
      callWith(secureUrl(member), { ca: CA, ...CERTIFICATES.root });
      member.addFlags(...common, `--listen-client-urls=${member.clientUrl},${secureUrl(member)}`);
      member.addFlags(`--listen-metrics-urls=http://127.0.0.1:${sparePorts[at]}`);
    }
    this.links.intercept((receiver) =>
      peerFilter((message) => (this.#rules.get(this.members[receiver ?? -1]) ?? deliverAll)(message)),
    );
  }

  /** Creates the cluster without starting any member. */
  static async create(tokenKind: TokenKind): Promise<GuardedCluster> {
    const cluster = await Cluster.create({ product: "keelson", size: 3, proxied: true });
    return new GuardedCluster(cluster, tokenKind, await freePorts(5));
  }

  /** Starts member 1 alone, so that it leads at once, and adds voters until there are `size`. */
  async start({ size }: { readonly size: 2 | 3 }): Promise<void> {
    const [first, ...others] = this.members;
    first.addFlags(this.#initialCluster(1));
    first.start();
    await first.ready();
    for (const member of others.slice(0, size - 1)) {
      await this.add(member, { isLearner: false });
      await join(member);
      await member.ready();
      await eventually(
        `${member.name} is a voter`,
        async () => (await this.admin.clusterState()).learners.length === 0,
      );
    }
  }

  /** Writes the history (history.ts). `stageEnded` gets the index of a stage's last entry. */
  async write(stageEnded?: (stage: Stage, lastIndex: number) => void): Promise<void> {
    this.#history = await writeHistory(this.admin, this.secrets, async (stage) => {
      const lastIndex = Number((await this.admin.call(Maintenance.method.status, {})).raftIndex);
      this.lastIndexes.set(stage, lastIndex);
      stageEnded?.(stage, lastIndex);
    });
    this.#tokenKeys = this.loggedTokenKeys();
    for (const key of this.#tokenKeys) this.secrets.add({ kind: "token key" }, key);
  }

  get history(): History {
    assert.ok(this.#history !== undefined, "the history is written");
    return this.#history;
  }

  /** The keys that have signed simple tokens in the history, oldest first. */
  get tokenKeys(): readonly Uint8Array[] {
    return this.#tokenKeys;
  }

  /** The token keys in the log of member 1. No call reveals them, so they are read from its disk. */
  loggedTokenKeys(): readonly Uint8Array[] {
    const layout = dataLayout({ dataDir: this.members[0].dataDir, walDir: undefined });
    const identity = readIdentity(layout.identity);
    const log = identity && readLog(layout, identity);
    assert.ok(log !== undefined && "recovered" in log, "the log of member 1 is readable");
    return log.recovered.entries.flatMap((entry) => {
      const command = "command" in entry ? decodeProposal(entry.command) : undefined;
      return command?.type === "auth" && "tokenKey" in command.change ? [command.change.tokenKey] : [];
    });
  }

  /** Adds the next member to the cluster, without starting it. */
  async add(member: MemberProcess, { isLearner }: { readonly isLearner: boolean }): Promise<void> {
    const peerURLs = [member.peerUrl];
    // A leader refuses until it has applied the previous change, which for a new cluster is its first membership.
    await eventually(`${member.name} is added`, () =>
      this.admin.call(ClusterService.method.memberAdd, { peerURLs, isLearner }),
    );
    member.addFlags(this.#initialCluster(this.members.indexOf(member) + 1), "--initial-cluster-state=existing");
  }

  /** From now on, `rule` decides which messages `receiver` gets. */
  filter(receiver: MemberProcess, rule: Rule): void {
    this.#rules.set(receiver, rule);
  }

  /** Delivers all messages again. */
  release(): void {
    this.#rules.clear();
  }

  /** Waits until `member` has applied exactly the entries up to the end of `stage`. */
  async reaches(member: MemberProcess, stage: Stage): Promise<void> {
    const lastIndex = this.lastIndexes.get(stage) ?? Number.NaN;
    await eventually(`${member.name} has applied entry ${lastIndex}`, async () => {
      const { applied } = await raftStatus(member);
      return stage === Stage.afterRevocation ? applied >= lastIndex : applied === lastIndex;
    });
  }

  async targets(): Promise<Targets> {
    const [first, second, third] = this.members;
    const unused = (at: number): string => `http://127.0.0.1:${this.#sparePorts[at]}`;
    const own = await this.#idOf(first);
    return {
      electionLeader: this.history.electionLeader,
      follower: await this.#idOf(second, own),
      third: await this.#idOf(third, own),
      unusedPeerUrls: [unused(3), unused(4)],
    };
  }

  async #idOf(member: MemberProcess, ifAbsent = 0n): Promise<bigint> {
    const { members } = await this.admin.call(ClusterService.method.memberList, {});
    const url = member.peerUrl;
    return members.find(({ peerURLs }) => peerURLs.includes(url))?.ID ?? ifAbsent;
  }

  /** A path in the cluster's temporary directory. */
  file(name: string): string {
    return path.join(this.#cluster.directory, name);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.admin.close();
    await this.#cluster.stop();
  }

  /** The flag for a cluster of the first `size` members. */
  #initialCluster(size: number): string {
    const listed = this.members.slice(0, size).map(({ name }, at) => `${name}=${this.links.urls[at]}`);
    return `--initial-cluster=${listed.join(",")}`;
  }

  #commonFlags(): readonly string[] {
    const written = (name: string, text: string): string => {
      writeFileSync(this.file(name), text, { mode: 0o600 });
      return this.file(name);
    };
    const jwt = `jwt,sign-method=HS256,ttl=${TOKEN_TTL_SECONDS}s,priv-key=${written("jwt.key", this.jwtKey)}`;
    return [
      `--cert-file=${written("member.crt", CERTIFICATES.member.cert)}`,
      `--key-file=${written("member.key", CERTIFICATES.member.key)}`,
      `--trusted-ca-file=${written("ca.crt", CA)}`,
      "--client-cert-auth",
      `--peer-secret-file=${written("peer.secret", this.secrets.mark({ kind: "peer secret" }))}`,
      this.tokenKind === "jwt" ? `--auth-token=${jwt}` : `--auth-token-ttl=${TOKEN_TTL_SECONDS}`,
      `--bcrypt-cost=${BCRYPT_COST}`,
      STEADY,
      // Disable the other safeguards, so that only access control can reject a change.
      "--strict-reconfig-check=false",
      "--ui=write",
    ];
  }
}

/**
 * Starts a member that was added. The member exits if its peers take 2 s to respond, which can happen on a busy
 * machine, and is then restarted.
 */
export async function join(member: MemberProcess): Promise<void> {
  await eventually(`${member.name} has joined`, async () => {
    if (!member.isRunning) member.start();
    return (await fetch(`${member.clientUrl}/version`)).ok;
  });
}

export function secureUrl({ clientUrl }: MemberProcess): string {
  return clientUrl.replace(/^http:/, "https:");
}

export function portsOf(member: MemberProcess): Ports {
  const port = (url: string): number => Number(new URL(url).port);
  return {
    client: port(member.clientUrl),
    metrics: port(member.flag("listen-metrics-urls")),
    peer: port(member.flag("listen-peer-urls")),
  };
}

interface RaftStatus {
  /** The leader's ID, or "0" if no leader is known. */
  readonly lead: string;
  readonly raftState: string;
  readonly applied: number;
}

/** Returns a member's Raft status from /debug/vars, which requires no authentication. */
export async function raftStatus({ clientUrl }: MemberProcess): Promise<RaftStatus> {
  const vars = await (await fetch(`${clientUrl}/debug/vars`)).json();
  return (vars as { "raft.status": RaftStatus })["raft.status"];
}
