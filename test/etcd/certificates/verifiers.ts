// Presents the certificates of a PKI to etcd or Keelson, in every role in which that product verifies certificates.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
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

/** For each role, whether each certificate was accepted. */
export type Outcome = Readonly<Record<Role, readonly boolean[]>>;

export async function offerTo(product: Product, pki: Pki): Promise<Outcome> {
  const { clients, peers } = await askAcceptingMember(product, pki);
  const called = await askCallingMember(product, pki);
  return { client: clients, server: await askClient(product, pki), "calling peer": peers, "called peer": called };
}

/** Starts a single member, and connects to its client port and its peer port with each certificate. */
export async function askAcceptingMember(product: Product, pki: Pki) {
  await using setUp = await SetUp.create(product, pki);
  const [clientPort = 0] = await freePorts(1);
  const { member, peerPort } = setUp;
  setUp.start(["--listen-client-urls", `${member.clientUrl},https://127.0.0.1:${clientPort}`]);
  await member.ready();
  const [clients, peers]: [boolean[], boolean[]] = [[], []];
  for (const offer of pki.offers) {
    clients.push(await isServed(clientPort, offer));
    peers.push(await isServed(peerPort, offer));
  }
  return { clients, peers };
}

/** Starts a member whose --initial-cluster lists one server per certificate, and reports which servers it trusts. */
async function askCallingMember(product: Product, pki: Pki) {
  await using setUp = await SetUp.create(product, pki);
  using servers = new DisposableStack();
  const probes = (await Promise.all(pki.offers.map(serveOffer))).map((probe) => servers.use(probe));
  const others = probes.map(({ url }, at) => `offer-${at}=${url}`);
  setUp.start(["--initial-cluster", [`m1=https://127.0.0.1:${setUp.peerPort}`, ...others].join(",")]);
  const peers = await Promise.race([Promise.all(probes.map(({ isTrusted }) => isTrusted)), setUp.member.ended()]);
  if (!Array.isArray(peers)) throw new Error(`${product} exited before it had called all servers`);
  return peers;
}

async function askClient(product: Product, pki: Pki): Promise<readonly boolean[]> {
  await using setUp = await SetUp.create(product, pki);
  const call = product === "etcd" ? callWithEtcdctl : callWithClient;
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
  readonly files: Readonly<Record<"ca" | "cert" | "key" | "crl", string>>;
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
    };
    this.#cluster = cluster;
    this.#pki = pki;
  }

  /** PEM styles that Go cannot parse are used only for Keelson. */
  static async create(product: Product, pki: Pki): Promise<SetUp> {
    const [peerPort = 0] = await freePorts(1);
    const setUp = new SetUp(await Cluster.create({ product }), peerPort, pki);
    const { trusted, member, revocations, style } = pki;
    const isKeelson = product === "keelson";
    const { join } = isKeelson || style.isReadByGo ? style : PLAIN;
    writeFileSync(setUp.files.ca, join(trusted.map(({ cert }) => cert)));
    writeFileSync(setUp.files.cert, join([member.cert]));
    writeFileSync(setUp.files.key, join([member.key]));
    const list = revocations && revocationList(revocations.issuer, revocations.serials);
    if (list !== undefined)
      writeFileSync(setUp.files.crl, isKeelson && style !== PLAIN ? join([pem("X509 CRL", list)]) : list);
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
      ...flags,
    );
    member.start();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#cluster.stop();
  }
}
