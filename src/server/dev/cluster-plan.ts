// The plan of the cluster that `keelson dev` runs: the names, ports, directories and flags of its three members.
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { messageOf } from "../../base/index.ts";
import { makeDirectory } from "../../db/adapters/files/index.ts";
import { inheritOwnerSync } from "../../platform/files/index.ts";
import { ServerConfigError } from "../config/config-error.ts";
import { listenError } from "../ports/listen-error.ts";
import { certificateFiles } from "./dev-certificates.ts";

export interface PlannedMember {
  readonly name: string;
  readonly clientPort: number;
  readonly peerPort: number;
  readonly dataDirectory: string;
  readonly logFile: string;
}

export interface ClusterPlan {
  readonly directory: string;
  /** Whether client and peer connections use mutual TLS. */
  readonly hasTls: boolean;
  readonly members: readonly PlannedMember[];
}

/** The ports that etcd's examples use for several members on one machine. */
const DEFAULT_PORTS: readonly number[] = [2379, 22379, 32379];
const PORT_STEP = 10;

/** Returns the client ports for `--base-port`. Each member's peer port is its client port plus 1. */
export function portsFrom(base: number): readonly number[] {
  return [base, base + PORT_STEP, base + 2 * PORT_STEP];
}

const planFileSchema = z.object({
  version: z.literal(1),
  clientPorts: z.array(z.int()).length(3),
  tls: z.boolean().optional(),
  /** The PID of the `keelson dev` process that wrote the file. */
  process: z.int().optional(),
});

type PlanFile = z.infer<typeof planFileSchema>;

/**
 * Returns the cluster plan for a directory. An existing cluster's URLs cannot change, so this throws ServerConfigError
 * if `askedPorts` differ from its ports, or if `hasTls` is set and the cluster was created without TLS. It also throws
 * instead of creating an empty cluster beside other data.
 */
export function planCluster(
  directory: string,
  { askedPorts, hasTls }: { readonly askedPorts: readonly number[] | undefined; readonly hasTls: boolean },
): ClusterPlan {
  const file = existingCluster(directory);
  const ignoredData = describeIgnoredData(directory);
  if (file === undefined && ignoredData !== undefined)
    throw new ServerConfigError(`${ignoredData}, or choose another --data-dir for an empty cluster`);
  const existingPorts = file?.clientPorts;
  if (file !== undefined && hasTls && file.tls !== true)
    throw new ServerConfigError(`the cluster in ${directory} was created without --tls; choose another --data-dir`);
  if (existingPorts !== undefined && askedPorts !== undefined && existingPorts.join() !== askedPorts.join())
    throw new ServerConfigError(
      `the cluster in ${directory} uses the ports ${existingPorts.join(", ")}; start it without --base-port and --ports, or choose another --data-dir`,
    );
  const ports = existingPorts ?? askedPorts ?? DEFAULT_PORTS;
  const members = ports.map((clientPort, index): PlannedMember => {
    const name = memberName(index);
    const dataDirectory = path.join(directory, name);
    return { name, clientPort, peerPort: clientPort + 1, dataDirectory, logFile: path.join(directory, `${name}.log`) };
  });
  return { directory, members, hasTls: hasTls || file?.tls === true };
}

/** Describes the data of a single member that is directly in `directory`, as after a restore, if there is any. */
export function describeIgnoredData(directory: string): string | undefined {
  if (!existsSync(path.join(directory, "member"))) return undefined;
  return `${directory} holds the data of a restored or separately started member, which keelson dev does not use; run it with keelson serve --data-dir`;
}

/** Writes the plan to its directory, which is created if it does not exist. Throws ServerConfigError if that fails. */
export function savePlan({ directory, members, hasTls }: ClusterPlan): void {
  const clientPorts = members.map(({ clientPort }) => clientPort);
  const content: PlanFile = { version: 1, clientPorts, tls: hasTls, process: process.pid };
  try {
    makeDirectory(directory);
    writeFileSync(planFile(directory), `${JSON.stringify(content)}\n`);
    inheritOwnerSync(planFile(directory));
  } catch (error) {
    throw new ServerConfigError(`cannot write to --data-dir ${directory}: ${messageOf(error)}`);
  }
}

/** The command line of a member, for `keelson serve`. */
export function serveFlags(plan: ClusterPlan, member: PlannedMember): readonly string[] {
  const { members } = plan;
  const urlOf = (port: number): string => urlAt(plan, port);
  return [
    `--name=${member.name}`,
    `--data-dir=${member.dataDirectory}`,
    `--listen-client-urls=${urlOf(member.clientPort)}`,
    `--advertise-client-urls=${urlOf(member.clientPort)}`,
    `--listen-peer-urls=${urlOf(member.peerPort)}`,
    `--initial-advertise-peer-urls=${urlOf(member.peerPort)}`,
    `--initial-cluster=${members.map(({ name, peerPort }) => `${name}=${urlOf(peerPort)}`).join(",")}`,
    "--initial-cluster-token=keelson-dev",
    `--log-outputs=${member.logFile}`,
    "--log-format=console",
    "--ui=write",
    ...(plan.hasTls ? tlsFlags(plan, member) : []),
  ];
}

export function urlAt({ hasTls }: ClusterPlan, port: number): string {
  return `${hasTls ? "https" : "http"}://127.0.0.1:${port}`;
}

function tlsFlags({ directory }: ClusterPlan, { name }: PlannedMember): readonly string[] {
  const { certFile, keyFile, caFile } = certificateFiles(directory, name);
  return ["", "peer-"].flatMap((peer) => [
    `--${peer}cert-file=${certFile}`,
    `--${peer}key-file=${keyFile}`,
    `--${peer}trusted-ca-file=${caFile}`,
    `--${peer}client-cert-auth`,
  ]);
}

/** Throws ServerConfigError if a port of the plan is in use, by another process or by two of the members. */
export async function requireFreePorts({ directory, members }: ClusterPlan): Promise<void> {
  const ports = members.flatMap(({ clientPort, peerPort }) => [clientPort, peerPort]);
  const duplicate = ports.find((port, index) => ports.indexOf(port) !== index);
  if (duplicate !== undefined)
    throw new ServerConfigError(
      `two members would use port ${duplicate}: each member also uses the port above its client port`,
    );
  for (const port of ports) {
    if (!(await isFree(port))) throw new ServerConfigError(await portInUseMessage(port, directory));
  }
}

async function portInUseMessage(port: number, directory: string): Promise<string> {
  const plan = existingCluster(directory);
  if (plan?.process !== undefined && isAlive(plan.process))
    return `the cluster in ${directory} is already running: process ${plan.process}, clients connect to 127.0.0.1:${plan.clientPorts[0]}`;
  const suggestion = `--base-port ${await freeBasePort()}`;
  if (plan === undefined) return `port ${port} on 127.0.0.1 is in use; choose others, for example with ${suggestion}`;
  return `port ${port} on 127.0.0.1 is in use, and the cluster in ${directory} needs it; stop the process that uses it, or start another cluster with --data-dir and ${suggestion}`;
}

/** Finds a --base-port value to suggest, for which all client and peer ports are free. */
async function freeBasePort(): Promise<number> {
  for (let base = 12_379; base < 65_000; base += 1000) {
    const ports = portsFrom(base).flatMap((port) => [port, port + 1]);
    if ((await Promise.all(ports.map(isFree))).every(Boolean)) return base;
  }
  return 12_379;
}

async function isFree(port: number): Promise<boolean> {
  return (await listenError({ host: "127.0.0.1", port })) === undefined;
}

function isAlive(pid: number): boolean {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
}

function memberName(index: number): string {
  return `m${index + 1}`;
}

/** Returns the saved plan, unless it was left by a start that failed before it created any member. */
function existingCluster(directory: string): PlanFile | undefined {
  const plan = readPlanFile(directory);
  if (plan === undefined) return undefined;
  const hasMembers = plan.clientPorts.some((_, index) => existsSync(path.join(directory, memberName(index))));
  const isStarting = plan.process !== undefined && isAlive(plan.process);
  return hasMembers || isStarting ? plan : undefined;
}

/** Returns undefined if no plan has been saved. */
function readPlanFile(directory: string): PlanFile | undefined {
  const file = planFile(directory);
  if (!existsSync(file)) return undefined;
  try {
    return planFileSchema.parse(JSON.parse(readFileSync(file, "utf8")));
  } catch {
    throw new ServerConfigError(`${file} is damaged; move ${directory} away, or choose another --data-dir`);
  }
}

const planFile = (directory: string): string => path.join(directory, "cluster.json");
