// Presents the certificates of a PKI to etcd or Keelson, in every role in which that product verifies certificates.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { Client } from "../../../src/client/index.ts";
import { Cluster } from "../../support/cluster/cluster.ts";
import type { MemberProcess, Product } from "../../support/cluster/member-process.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { pem, revocationList } from "../../support/pki/issuer.ts";
import { PLAIN } from "../../support/pki/pem-styles.ts";
import type { Offer, Pki } from "./generate.ts";
import { isServed, type ProbeServer, serveOffer } from "./probes.ts";

/**
 * The role in which a certificate is offered. "server" is verified by etcdctl or our client, the others by a member.
 */
export const ROLES = ["client", "server", "calling peer", "called peer"] as const;

export type Role = (typeof ROLES)[number];

export interface Verifier {
  readonly product: Product;
  /** The checkout of an earlier release. Only its server is tested, not its client. */
  readonly checkout?: string;
}

export interface Outcome {
  /** For each role, whether each certificate was accepted. */
  readonly admitted: Readonly<Record<Role, readonly boolean[]>>;
  /** The logs of Keelson's members. */
  readonly log: string;
}

export async function offerTo(verifier: Verifier, pki: Pki): Promise<Outcome> {
  const [accepting, calling] = [await askAcceptingMember(verifier, pki), await askCallingMember(verifier, pki)];
  const server = verifier.checkout === undefined ? await askClient(verifier, pki) : [];
  return {
    admitted: { client: accepting.clients, server, "calling peer": accepting.peers, "called peer": calling.peers },
    log: accepting.log + calling.log,
  };
}

/** Starts a single member, and connects to its client port and its peer port with each certificate. */
export async function askAcceptingMember(verifier: Verifier, pki: Pki) {
  await using setUp = await SetUp.create(verifier, pki);
  const [clientPort = 0] = await freePorts(1);
  const { member, peerPort } = setUp;
  setUp.start(["--listen-client-urls", `${member.clientUrl},https://127.0.0.1:${clientPort}`]);
  await member.ready();
  const [clients, peers]: [boolean[], boolean[]] = [[], []];
  for (const offer of pki.offers) {
    clients.push(await isServed(clientPort, offer));
    peers.push(await isServed(peerPort, offer));
  }
  return { clients, peers, log: await setUp.finish() };
}

/** Starts a member whose --initial-cluster lists one server per certificate, and reports which servers it trusts. */
async function askCallingMember(verifier: Verifier, pki: Pki) {
  await using setUp = await SetUp.create(verifier, pki);
  using servers = new DisposableStack();
  const probes = (await Promise.all(pki.offers.map(serveOffer))).map((probe) => servers.use(probe));
  const others = probes.map(({ url }, at) => `offer-${at}=${url}`);
  setUp.start(["--initial-cluster", [`m1=https://127.0.0.1:${setUp.peerPort}`, ...others].join(",")]);
  const peers = await Promise.race([Promise.all(probes.map(({ isTrusted }) => isTrusted)), setUp.member.ended()]);
  if (!Array.isArray(peers)) throw new Error(`${verifier.product} exited before it had called all servers`);
  return { peers, log: await setUp.finish() };
}

async function askClient(verifier: Verifier, pki: Pki): Promise<readonly boolean[]> {
  await using setUp = await SetUp.create(verifier, pki);
  const call = verifier.product === "etcd" ? callWithEtcdctl : callWithClient;
  const ask = async (offer: Offer): Promise<boolean> => {
    using probe = await serveOffer(offer);
    return await call(probe, setUp.files.ca);
  };
  const answers: boolean[] = [];
  for (const offer of pki.offers) answers.push(await ask(offer));
  return answers;
}

async function callWithEtcdctl({ url, isTrusted }: ProbeServer, caFile: string): Promise<boolean> {
  const words = ["--endpoints", url, "--cacert", caFile, "--dial-timeout=1m", "--command-timeout=1m", "get", "a"];
  const child = spawn("etcdctl", words, { stdio: "ignore", env: { PATH: process.env["PATH"] } });
  const exited = once(child, "exit");
  const answer = await Promise.race([isTrusted, exited]);
  child.kill("SIGKILL");
  await exited;
  if (typeof answer !== "boolean") throw new Error(`etcdctl exited without calling ${url}`);
  return answer;
}

async function callWithClient({ url, isTrusted }: ProbeServer, caFile: string): Promise<boolean> {
  await using client = new Client({ endpoints: [url], tls: { ca: { file: caFile } }, dialTimeoutMs: 60_000 });
  client.get("a").catch(() => undefined);
  return await isTrusted;
}

/** A member that isn't started yet, and the files of a PKI in its directory. */
class SetUp implements AsyncDisposable {
  readonly member: MemberProcess;
  readonly peerPort: number;
  readonly files: Readonly<Record<"ca" | "cert" | "key" | "crl" | "log", string>>;
  readonly #cluster: Cluster;
  readonly #pki: Pki;

  private constructor(cluster: Cluster, peerPort: number, pki: Pki) {
    const file = (name: string): string => path.join(cluster.directory, name);
    this.member = cluster.member(0);
    this.peerPort = peerPort;
    this.files = {
      ca: file("ca.pem"),
      cert: file("member.pem"),
      key: file("member.key"),
      crl: file("revoked.crl"),
      log: file("member.log"),
    };
    this.#cluster = cluster;
    this.#pki = pki;
  }

  /** PEM styles that Go cannot parse are used only for the current version of Keelson. */
  static async create({ product, checkout }: Verifier, pki: Pki): Promise<SetUp> {
    const [peerPort = 0] = await freePorts(1);
    const setUp = new SetUp(await Cluster.create({ product }), peerPort, pki);
    setUp.member.checkout = checkout;
    const { trusted, member, revocations, style } = pki;
    const isToday = product === "keelson" && checkout === undefined;
    const { join } = isToday || (product === "etcd" && style.isReadByGo) ? style : PLAIN;
    writeFileSync(setUp.files.ca, join(trusted.map(({ cert }) => cert)));
    writeFileSync(setUp.files.cert, join([member.cert]));
    writeFileSync(setUp.files.key, join([member.key]));
    const list = revocations && revocationList(revocations.issuer, revocations.serials);
    if (list !== undefined)
      writeFileSync(setUp.files.crl, isToday && style !== PLAIN ? join([pem("X509 CRL", list)]) : list);
    return setUp;
  }

  start(flags: readonly string[]): void {
    const { files, member } = this;
    const { revocations, allowed } = this.#pki;
    const url = `https://127.0.0.1:${this.peerPort}`;
    member.addFlags(
      ...["--listen-peer-urls", url, "--initial-advertise-peer-urls", url, "--initial-cluster", `m1=${url}`],
      ...["", "peer-"].flatMap((side) => [
        ...[`--${side}cert-file`, files.cert, `--${side}key-file`, files.key],
        ...[`--${side}trusted-ca-file`, files.ca, `--${side}client-cert-auth`],
      ]),
      ...(revocations === undefined ? [] : ["--client-crl-file", files.crl, "--peer-crl-file", files.crl]),
      ...(allowed === undefined ? [] : [`--peer-cert-allowed-${allowed.kind}`, allowed.name]),
      ...(allowed?.kind === "hostname" ? ["--client-cert-allowed-hostname", allowed.name] : []),
      ...(this.#cluster.product === "etcd" ? [] : ["--log-outputs", files.log]),
      ...flags,
    );
    member.start();
  }

  /** Stops the member, and returns what it has logged. Keelson flushes its log when it shuts down. */
  async finish(): Promise<string> {
    const isEtcd = this.#cluster.product === "etcd";
    this.member.signal(isEtcd ? "SIGKILL" : "SIGTERM");
    await this.member.ended();
    return existsSync(this.files.log) ? readFileSync(this.files.log, "utf8") : "";
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.stop();
  }
}
