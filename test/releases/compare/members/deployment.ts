// The members that a row runs on. Each has its own small volume and working directory.
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import type { Client, ClientOptions } from "../../../../src/client/index.ts";
import { Cluster } from "../../../support/cluster/cluster.ts";
import type { MemberProcess } from "../../../support/cluster/member-process.ts";
import { freePorts } from "../../../support/cluster/ports.ts";
import { eventually } from "../../../support/eventually.ts";
import { PrivateVolume } from "../../../support/private-volume.ts";
import { runProgram } from "../../../support/run-program.ts";
import { certificatesFor } from "../../../support/wire/certificates.ts";
import { type Library, loadEntryPoint } from "../library.ts";
import { check, ProblemError } from "../outcome.ts";

/** One server with default flags, three servers as in docs/operate/production.md, or an application's own member. */
export const KINDS = ["server", "production", "embedded"] as const;
export type Kind = (typeof KINDS)[number];

export const ROOT_USER = { user: "root", password: "password of root" };
/** Twice as long as any condition that ends after a fixed time. */
export const TIMEOUT_MS = 20_000;
const VOLUME_MIB = 512;
const PRODUCTION_FLAGS = [
  "--initial-cluster-state=auto",
  "--auto-compaction-retention=1h",
  "--auto-compaction-under-pressure",
];
/** Like a supervisor after a deployment, this starts each process in a directory that exists. */
const IN_DIRECTORY = ["sh", "-c", 'mkdir -p "$0" && cd "$0" && exec "$@"'];

export interface Host {
  readonly member: MemberProcess;
  readonly volume: PrivateVolume;
  readonly workingDirectory: string;
  /** The command prefix that runs a program in the member's environment. */
  readonly prefix: readonly string[];
}

/** Returns a command prefix that changes the environment. It must leave the directory `writable` alone. */
export type Environment = (writable: string) => readonly string[];

export class Deployment implements AsyncDisposable {
  readonly kind: Kind;
  /** The directory of the built package. */
  readonly directory: string;
  readonly library: Library["keelson"];
  readonly cluster: Cluster;
  readonly hosts: Host[] = [];
  /** The values that every member must have. */
  readonly acknowledged = new Map<string, string>();
  /** The member that the row's condition keeps out of the cluster. */
  isolated: MemberProcess | undefined;
  readonly #disconnected = new Set<number>();

  private constructor({
    kind,
    directory,
    library,
    cluster,
  }: Pick<Deployment, "kind" | "directory" | "library" | "cluster">) {
    this.kind = kind;
    this.directory = directory;
    this.library = library;
    this.cluster = cluster;
  }

  /** Creates the hosts, but starts no member. */
  static async create(kind: Kind, directory: string, environment: Environment | undefined): Promise<Deployment> {
    const production = kind === "production" && { size: 3, secure: true, proxied: true, flags: PRODUCTION_FLAGS };
    const cluster = await Cluster.create({ product: "keelson", checkout: directory, ...production });
    const deployment = new Deployment({
      kind,
      directory,
      cluster,
      library: await loadEntryPoint(directory, "keelson"),
    });
    const application = kind === "embedded" ? [process.execPath, path.join(import.meta.dirname, "application.ts")] : [];
    for (const member of cluster.members) {
      const volume = await PrivateVolume.create(VOLUME_MIB);
      const workingDirectory = path.join(cluster.directory, `${member.name}-release`);
      const prefix = [...volume.prefix, ...(environment?.(cluster.directory) ?? [])];
      member.prefix = [...prefix, ...IN_DIRECTORY, workingDirectory, ...application];
      member.reportsExit = false;
      member.addFlags("--data-dir", path.join(volume.directory, "data"));
      if (production) member.addFlags(`--listen-metrics-urls=http://127.0.0.1:${(await freePorts(1))[0]}`);
      deployment.hosts.push({ member, volume, workingDirectory, prefix });
    }
    return deployment;
  }

  /** Starts the members, and gives them some data and some free pages, as a database in use has. */
  async start(): Promise<void> {
    await this.cluster.startMembers();
    await using client = this.connect();
    await eventually("the cluster version allows users", () => client.auth.addRole("root"), { timeoutMs: TIMEOUT_MS });
    await client.auth.addUser("root", ROOT_USER.password);
    await client.auth.grantRole("root", "root");
    if (this.kind === "production") await client.auth.enable();
    for (const value of ["a", "b", "c"]) {
      const revision = await this.putAll(client, numberedKeys("initial/", 1000), value.repeat(1000));
      await client.compact(revision, { physical: true });
    }
    // lmdb reuses a page only some commits after it was freed.
    for (const key of numberedKeys("recent/", 4))
      await client.compact(await this.putAll(client, [key], ""), { physical: true });
  }

  /** The members that are expected to serve. */
  get members(): readonly MemberProcess[] {
    return this.cluster.members.filter((member) => member !== this.isolated);
  }

  /** Returns the build's own client, by default for all members. Its timeouts allow for a busy machine. */
  connect(options: Partial<ClientOptions> = {}): Client {
    return new this.library.Client({
      endpoints: this.cluster.clientUrls,
      tls: this.kind === "production" ? certificatesFor(this.cluster.member(0).clientUrl) : undefined,
      requestTimeoutMs: TIMEOUT_MS,
      dialTimeoutMs: TIMEOUT_MS / 2,
      dialKeepAliveTimeoutMs: TIMEOUT_MS / 2,
      ...options,
    });
  }

  /** Writes the keys in transactions, and records the acknowledged values. Returns the last revision. */
  async putAll(client: Client, keys: readonly string[], value: string): Promise<number> {
    let revision = 0;
    for (let at = 0; at < keys.length; at += 100) {
      const batch = keys.slice(at, at + 100);
      for (const key of batch) this.acknowledged.delete(key);
      ({ revision } = (await client.txn({ do: batch.map((key) => this.library.op.put(key, value)) }).commit()).header);
      for (const key of batch) this.acknowledged.set(key, value);
    }
    return revision;
  }

  /** Deletes all keys and their history. */
  async deleteAll(client: Client): Promise<void> {
    this.acknowledged.clear();
    const { header } = await client.delete("", { prefix: true });
    await client.compact(header.revision, { physical: true });
  }

  /** Restarts one member at a time. */
  async restartMembers(): Promise<void> {
    for (const member of this.members) {
      check((await member.stop()) === 0, "exit");
      member.start();
      await member.ready();
    }
  }

  /** Checks that a client can read every acknowledged value. */
  async checkData(client: Client): Promise<void> {
    const missing = new Map(this.acknowledged);
    for await (const { keyText, text } of client.list("")) if (missing.get(keyText) === text) missing.delete(keyText);
    check(missing.size === 0, "missing data");
  }

  /** Runs `etcdctl` or `keelson` on the first host, with the endpoints of all members. Throws if it fails. */
  async runCommand(program: string, words: readonly string[]): Promise<void> {
    const { member, prefix } = this.hosts[0] ?? assert.fail();
    const flags = [
      `--endpoints=${this.cluster.endpoints}`,
      `--dial-timeout=${TIMEOUT_MS}ms`,
      `--command-timeout=${TIMEOUT_MS}ms`,
    ];
    for (const [name, pem] of Object.entries(certificatesFor(member.clientUrl))) {
      const file = path.join(this.cluster.directory, `${name}.pem`);
      writeFileSync(file, pem, { mode: 0o600 });
      flags.push(`--${name === "ca" ? "cacert" : name}=${file}`);
    }
    const { status, stderr } = await runProgram("env", [...prefix, program, ...flags, ...words], { input: "" });
    if (status !== 0) throw new ProblemError({ kind: "error", subject: `exit status ${status}`, detail: stderr });
  }

  /** Cuts or restores the links between a member and its peers. */
  setConnected(index: number, isConnected: boolean): void {
    if (isConnected) this.#disconnected.delete(index);
    else this.#disconnected.add(index);
    this.cluster.links?.partition([[...this.hosts.keys()].filter((each) => !this.#disconnected.has(each))]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.cluster.stop();
    for (const { volume } of this.hosts) await volume[Symbol.asyncDispose]();
  }
}

export function numberedKeys(prefix: string, length: number): readonly string[] {
  return Array.from({ length }, (_, index) => `${prefix}${index}`);
}

/** Reads the metrics of a member with the production settings. */
export async function metricsOf(member: MemberProcess): Promise<string> {
  return await (await fetch(`${member.flag("listen-metrics-urls")}/metrics`)).text();
}
