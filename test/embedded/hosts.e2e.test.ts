// Tests three instances of a service on separate hosts, each with an embedded member.
import assert from "node:assert/strict";
import { copyFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { OpenOptions } from "../../src/embedded/index.ts";
import { type Machine, Network, skipWithoutNamespaces } from "../support/cluster/machines.ts";
import { eventually } from "../support/eventually.ts";
import type { RunningProgram } from "../support/run-program.ts";
import { childrenOf, hasExited, project } from "./project.ts";

const skip = skipWithoutNamespaces();
const ADDRESSES = { a: "10.0.0.1", b: "10.0.0.2", c: "10.0.0.3" };
type Name = keyof typeof ADDRESSES;

const OPTIONS: OpenOptions = {
  dir: "/var/lib/service",
  cluster: { a: "10.0.0.1:2380", b: "10.0.0.2:2380", c: "c.internal:2380" },
  secret: "a secret of at least thirty-two characters",
  // A transfer of leadership may take one election timeout, which must suffice on a busy machine.
  flags: { "log-level": "info", "election-timeout": "2500" },
};

const COPY = path.join(project, "copy.mjs");
copyFileSync(path.join(import.meta.dirname, "copy.js"), COPY);

async function startInstance(machine: Machine, options: OpenOptions): Promise<RunningProgram> {
  const copy = machine.start(
    `XDG_CACHE_HOME='${project}' exec '${process.execPath}' '${COPY}' '${JSON.stringify(options)}'`,
  );
  await copy.prints(/^open$/m);
  return copy;
}

function acknowledgedBy({ stdout }: RunningProgram): string[] {
  return [...stdout.matchAll(/^acknowledged (\S+)\n/gm)].map(([, key = ""]) => key);
}

class Service {
  /** Every instance that has been started. */
  readonly history: RunningProgram[] = [];
  readonly #network: Network;
  readonly #machines = new Map<Name, Machine>();
  readonly #copies = new Map<Name, RunningProgram>();

  constructor(network: Network) {
    this.#network = network;
  }

  copy(name: Name): RunningProgram {
    return this.#copies.get(name) ?? assert.fail(`${name} has not started`);
  }

  async start(name: Name): Promise<void> {
    const machine = this.#machines.get(name) ?? (await this.#network.addMachine(ADDRESSES[name]));
    if (!this.#machines.has(name)) await machine.run(`echo '${ADDRESSES.c} c.internal' >>/etc/hosts`);
    this.#machines.set(name, machine);
    const copy = await startInstance(machine, { ...OPTIONS, name });
    this.#copies.set(name, copy);
    this.history.push(copy);
  }

  /** Resolves when more writes have been acknowledged for each of these instances. */
  async writes(...names: readonly Name[]): Promise<void> {
    const grows = (name: Name): Promise<unknown> => {
      const before = acknowledgedBy(this.copy(name)).length;
      return eventually(`${name} writes`, () => acknowledgedBy(this.copy(name)).length >= before + 3);
    };
    await Promise.all(names.map(grows));
  }

  /**
   * Sends SIGKILL to the application. With `withMember`, also kills its member, as when a container is killed. Resolves
   * when the member has exited.
   */
  async kill(name: Name, { withMember }: { readonly withMember: boolean }): Promise<void> {
    const [member = assert.fail("no member")] = childrenOf(this.copy(name).pid);
    if (withMember) process.kill(member, "SIGKILL");
    await this.copy(name).stop("SIGKILL");
    await eventually("the member exits", () => hasExited(member));
  }

  async wipe(name: Name): Promise<void> {
    await this.kill(name, { withMember: true });
    await this.#machines.get(name)?.run(`rm -r ${OPTIONS.dir}`);
  }
}

test("embedded members form a cluster, and lose no write to kill -9, a rolling restart or a lost disk", {
  skip,
}, async () => {
  await using network = new Network();
  const service = new Service(network);
  const names = ["c", "a", "b"] as const;
  for (const name of names) await service.start(name);
  await service.writes(...names);

  for (const name of names) {
    assert.equal(await service.copy(name).stop("SIGTERM"), 0);
    await service.start(name);
    await service.writes(...names);
  }
  assert.ok(service.history.some(({ output }) => output.includes("transferred leadership")));

  for (const name of names) {
    await service.kill(name, { withMember: false });
    await service.writes(...names.filter((other) => other !== name));
    await service.start(name);
    await service.writes(name);
  }

  await Promise.all(names.map((name) => service.kill(name, { withMember: true })));
  await Promise.all(names.map((name) => service.start(name)));
  await service.writes(...names);

  await service.wipe("c");
  await service.start("c");
  await service.writes(...names);
  assert.ok(service.history.some(({ output }) => output.includes("removed the former id")));

  const acknowledged = service.history.flatMap(acknowledgedBy);
  for (const name of names) {
    const copy = service.copy(name);
    copy.write("\n");
    await copy.prints(/^keys .*\.$/m);
    const stored = new Set(/^keys (.*)\.$/m.exec(copy.stdout)?.[1]?.split(" "));
    assert.deepEqual(
      acknowledged.filter((key) => !stored.has(key)),
      [],
      `lost at ${name}`,
    );
  }
  for (const { output } of service.history) assert.doesNotMatch(output, /anyone who can reach|applies only/);
  await Promise.all(names.map((name) => service.copy(name).stop("SIGTERM")));
});

test("an insecure member that other hosts can reach starts with a warning", { skip }, async () => {
  await using network = new Network();
  const copy = await startInstance(await network.addMachine(ADDRESSES.a), {
    name: "a",
    cluster: { a: "10.0.0.1:2380" },
    insecure: true,
  });
  await copy.prints(/^keelson: .* WARN +anyone who can reach http:\/\/10\.0\.0\.1:2380 .* set `secret`/m);
  assert.equal(await copy.stop("SIGTERM"), 0);
});
