// Simulates an operator who follows the manual: runs its code blocks, starts and stops members, and checks the
// resulting cluster.
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import path from "node:path";
import * as z from "zod";
import { type Machine, Network } from "../../support/cluster/machines.ts";
import { eventually } from "../../support/eventually.ts";
import { ROOT } from "../../support/repository.ts";
import type { RunningProgram } from "../../support/run-program.ts";
import { assertShown, type Block, Section, stepsOf } from "./page.ts";

const READY = "ready to serve client requests";

/** The pages say to wait and retry after this error. */
const RETRY = "Error: etcdserver: unhealthy cluster";
const RETRY_MS = 1000;

const DATA = { "data/1": "one", "data/2": "two" };

/** A machine of the examples, and the member that runs on it. */
export class Host {
  readonly name: string;
  address: string;
  peerScheme: "http" | "https" = "http";
  readonly machine: Machine;
  #member: RunningProgram | undefined;
  /** The pasted `export` and `.` commands, whose variables stay set as they do in a terminal. */
  #exports = "";

  constructor(name: string, address: string, machine: Machine) {
    this.name = name;
    this.address = address;
    this.machine = machine;
  }

  /** The server that was started last. */
  get member(): RunningProgram {
    return this.#member ?? assert.fail(`${this.name} was never started`);
  }

  /** Runs a block, compares its output with the page's, and returns the output of its last command. */
  async paste(block: Block): Promise<string> {
    let output = "";
    for (const { command, shown } of stepsOf(this.#adapted(block))) {
      if (command.startsWith("export ") || command.startsWith(". ")) this.#exports += `${command}\n`;
      const finished = await this.#runWithRetries(this.#exports + command);
      output = finished.output;
      assert.equal(await finished.ended(), shown?.startsWith("Error: ") ? 1 : 0, `${command}\n${output}`);
      if (shown !== undefined) assertShown(output, shown);
    }
    return output;
  }

  /** Starts the member with a command, by default the one of operating.md. */
  start(command = "keelson serve --config-file /etc/keelson/member.yaml"): RunningProgram {
    this.#member = this.machine.start(`exec ${command}`);
    return this.#member;
  }

  async stop(): Promise<void> {
    assert.equal(await this.member.stop("SIGTERM"), 0, this.member.output);
  }

  /** Waits for the log message that a block shows. */
  logs({ language, text }: Block): Promise<void> {
    assert.equal(language, "text");
    return this.member.prints(text.trim());
  }

  copyTo(hosts: readonly Host[], file: string): void {
    for (const { machine } of hosts)
      copyFileSync(path.join(this.machine.directory, file), path.join(machine.directory, file));
  }

  /** Substitutes this host's name and address. The pages show member a, and list the other values in a comment. */
  #adapted({ language, text }: Block): Block {
    const own = `NAME=${this.name} IP=${this.address}`;
    assert.ok(!text.startsWith("NAME=") || text.includes(own), `the block doesn't mention ${own}`);
    return {
      language,
      text: text.replace(/^NAME=\S+ IP=\S+/, own).replace(/^Restored member a /m, `Restored member ${this.name} `),
    };
  }

  #runWithRetries(command: string): Promise<RunningProgram> {
    const attempt = async (): Promise<RunningProgram | false> => {
      const started = this.machine.start(command);
      await started.ended();
      return !started.output.startsWith(RETRY) && started;
    };
    return eventually(`the cluster is healthy enough for ${command}`, attempt, { intervalMs: RETRY_MS });
  }
}

/** The machines of the examples: a is 10.0.0.1, b is 10.0.0.2, and so on. */
export class Site implements AsyncDisposable {
  readonly #network = new Network();

  async host(name: "a" | "b" | "c" | "d"): Promise<Host> {
    const address = `10.0.0.${"abcd".indexOf(name) + 1}`;
    return new Host(name, address, await this.#network.addMachine(address));
  }

  /** The three machines with the settings that operating.md writes. No member runs yet. */
  async configured(): Promise<readonly [Host, Host, Host]> {
    const hosts = await Promise.all([this.host("a"), this.host("b"), this.host("c")]);
    const settings = new Section("operating", "Start a cluster of three").next();
    await Promise.all(hosts.map((host) => host.paste(settings)));
    return hosts;
  }

  /** Like `configured`, with the page's second step: `auto` and a secret. */
  async configuredWithAuto(): Promise<readonly [Host, Host, Host]> {
    const hosts = await this.configured();
    const section = new Section("operating", "Start a cluster of three");
    section.next();
    await pasteOnAll(hosts, withSecret(section.next()));
    return hosts;
  }

  /** The running cluster of three, with the data that `assertCluster` expects. */
  async cluster(): Promise<readonly [Host, Host, Host]> {
    const hosts = await this.configured();
    await startAll(hosts);
    await putData(hosts[0]);
    return hosts;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#network[Symbol.asyncDispose]();
  }
}

export async function startAll(hosts: readonly Host[], command?: string): Promise<void> {
  await Promise.all(hosts.map((host) => host.start(command).prints(READY)));
}

export async function pasteOnAll(hosts: readonly Host[], block: Block): Promise<void> {
  await Promise.all(hosts.map((host) => host.paste(block)));
}

/** Runs a block that copies deployment files from the installed package. */
export async function pasteWithPackage(host: Host, block: Block): Promise<void> {
  // The clone may be below /opt, so /opt is replaced only while the block runs.
  await host.machine.run(`
    cp -r '${ROOT}/deploy' .
    mount -t tmpfs tmpfs /opt
    mkdir -p /opt/keelson/node_modules
    ln -s "$PWD" /opt/keelson/node_modules/keelson`);
  await host.paste(block);
  await host.machine.run("umount /opt");
}

/** Follows "Replace a member" in membership.md. */
export async function replaceC(section: Section, { a, c }: { readonly a: Host; readonly c: Host }): Promise<void> {
  await c.member.stop("SIGKILL");
  await a.paste(section.next());
  await c.paste(section.next());
  await startAll([c]);
}

export async function loseDisk({ member, machine }: Host): Promise<void> {
  await member.stop("SIGKILL");
  await machine.run("rm -r /var/lib/keelson");
}

/** Sets the variable `SECRET` before the block runs, as the page instructs. */
export function withSecret(block: Block): Block {
  return { ...block, text: `SECRET=${"0123456789abcdef".repeat(4)}\n${block.text}` };
}

export async function putData({ machine }: Host): Promise<void> {
  for (const [key, value] of Object.entries(DATA)) await machine.run(`keelson put ${key} ${value}`);
}

const base64 = z.string().transform((text) => Buffer.from(text, "base64").toString());
const rangeSchema = z.object({ kvs: z.array(z.object({ key: base64, value: base64 })) });
let probes = 0;

/**
 * Checks that exactly these members form one cluster, as voters at their own addresses. It accepts a write, and each
 * member returns that write and the data of `putData`. Returns the cluster's ID.
 */
export async function assertCluster(hosts: readonly [Host, ...Host[]]): Promise<string> {
  const [{ machine }] = hosts;
  const members = (await machine.run("keelson member list")).trim().split("\n");
  assert.deepEqual(
    members.map((line) => line.replace(/^\w+, /, "")).sort(),
    hosts
      .map(
        ({ name, address, peerScheme }) =>
          `started, ${name}, ${peerScheme}://${address}:2380, http://${address}:2379, false`,
      )
      .sort(),
  );
  const probe = String(++probes);
  await machine.run(`keelson put data/probe ${probe}`);
  const clusterIds = new Set<string | undefined>();
  for (const { address } of hosts) {
    const json = await machine.run(`keelson get --prefix data/ -w json --endpoints ${address}:2379`);
    const { kvs } = rangeSchema.parse(JSON.parse(json));
    assert.deepEqual(Object.fromEntries(kvs.map(({ key, value }) => [key, value])), { ...DATA, "data/probe": probe });
    clusterIds.add(/"cluster_id":(\d+)/.exec(json)?.[1]); // JSON.parse would round it
  }
  const [clusterId, ...others] = clusterIds;
  assert.deepEqual(others, []);
  return clusterId ?? assert.fail("the responses have no cluster ID");
}
