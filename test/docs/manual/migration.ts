// Implements the steps that migration.md describes only in prose, and a watcher that runs throughout a migration or a
// recovery.
import assert from "node:assert/strict";
import * as z from "zod";
import { eventually } from "../../support/eventually.ts";
import type { RunningProgram } from "../../support/run-program.ts";
import type { Host } from "./operator.ts";
import { type Block, Section } from "./page.ts";

export const START_ETCD = "etcd --config-file /etc/etcd/member.yaml";

/** Moves the settings and the data directory to where migration.md expects them. */
export async function useEtcdPaths(hosts: readonly Host[]): Promise<void> {
  const script = "mv /etc/keelson /etc/etcd; sed -i 's,/var/lib/keelson,/var/lib/etcd,' /etc/etcd/member.yaml";
  for (const { machine } of hosts) await machine.run(script);
}

/** Configures mutual TLS between the members, in the format of etcd's configuration file. Call it after `useEtcdPaths`. */
export async function usePeerTls(admin: Host, hosts: readonly Host[]): Promise<void> {
  await admin.paste(new Section("production", "Create the certificates").next());
  await admin.machine.run("cp /etc/keelson/*.tar .");
  for (const host of hosts) {
    host.peerScheme = "https";
    await host.machine.run(`
      tar -xf '${admin.machine.directory}/${host.name}.tar' -C /etc/etcd
      sed -i '/:2380/s,http://,https://,g' /etc/etcd/member.yaml
      cat >>/etc/etcd/member.yaml <<EOF
peer-transport-security:
  cert-file: /etc/etcd/certs/${host.name}.crt
  key-file: /etc/etcd/certs/${host.name}.key
  trusted-ca-file: /etc/etcd/certs/ca.crt
  client-cert-auth: true
EOF`);
  }
}

export async function assertRefusedByEtcd(host: Host): Promise<void> {
  const etcd = host.start(START_ETCD);
  await etcd.prints(/member\/snap.*not a directory/);
  assert.notEqual(await etcd.ended(), 0);
  await assert.rejects(host.machine.run("cp /var/lib/etcd/member/snap/db copy.db"), /Not a directory/);
}

/** Runs the block that prints a member's position on every host, and chooses one by the page's rule. */
export async function newestOf(hosts: readonly Host[], block: Block): Promise<Host> {
  const positions = await Promise.all(
    hosts.map(async (host) => {
      const [term = 0, revision = 0, index = 0] = (await host.paste(block)).match(/\d+/g)?.map(Number) ?? [];
      return { host, term, revision, index };
    }),
  );
  const [newest] = positions.sort((a, b) => b.term - a.term || b.revision - a.revision || b.index - a.index);
  return newest?.host ?? assert.fail("there are no hosts");
}

/** A line of `etcdctl watch -w json`. The type of a put is left out. */
const responseSchema = z.object({
  Events: z.array(z.object({ type: z.int().optional(), kv: z.object({ key: z.string(), mod_revision: z.int() }) })),
});

/** Runs `etcdctl watch` on a prefix, and tracks the writes that it must report. */
export class Watcher {
  readonly #start: (revision: number) => RunningProgram;
  #program: RunningProgram;
  /** The output of earlier runs. */
  #earlier = "";
  readonly #written: string[] = [];
  readonly #leased: string[] = [];

  constructor({ machine }: Host, members: readonly Host[]) {
    const endpoints = members.map(({ address }) => `${address}:2379`).join();
    this.#start = (revision) =>
      machine.start(`exec etcdctl watch --prefix app/ --rev ${revision} -w json --endpoints ${endpoints}`);
    this.#program = this.#start(1);
  }

  /**
   * Stops the members in order. The first one misses writes that the watcher has seen, one of them with a short lease.
   */
  async stopWhileWriting([lagging, writer, last]: readonly [Host, Host, Host]): Promise<void> {
    await lagging.member.stop("SIGTERM");
    await this.#put(writer);
    const [, lease] = (await writer.machine.run("etcdctl lease grant 5")).split(" ");
    const key = await this.#put(writer, `--lease ${lease}`);
    this.#leased.push(key);
    await this.#sees("put", key);
    for (const { member } of [writer, last]) await member.stop("SIGTERM");
  }

  /** Writes some more, and checks that the watcher has seen every put once and in order, and every expiry. */
  async assertComplete(writer: Host): Promise<void> {
    for (let count = 0; count < 5; count++) await this.#put(writer);
    await this.#sees("put", this.#written.at(-1) ?? "");
    for (const key of this.#leased) await this.#sees("delete", key);
    assert.deepEqual([this.#keys("put"), this.#keys("delete")], [this.#written, this.#leased]);
  }

  async assertCompacted(): Promise<void> {
    await this.#until("the watch is compacted", () => this.#program.output.includes("revision has been compacted"));
  }

  #sees(type: "put" | "delete", key: string): Promise<void> {
    return this.#until(`the watcher sees the ${type} of ${key}`, () => this.#keys(type).includes(key));
  }

  /** etcdctl exits when its member has no leader. It is then resumed after its last event, as the page says. */
  async #until(what: string, isReached: () => boolean): Promise<void> {
    await eventually(what, () => {
      if (this.#program.hasEnded && this.#program.output.includes("no leader")) {
        const revision = this.#events().at(-1)?.kv.mod_revision ?? 0;
        this.#earlier += this.#program.output;
        this.#program = this.#start(revision + 1);
      }
      assert.ok(isReached(), this.#earlier + this.#program.output);
    });
  }

  #keys(wanted: "put" | "delete"): readonly string[] {
    const events = this.#events().filter(({ type }) => (type === undefined ? "put" : "delete") === wanted);
    return events.map(({ kv }) => Buffer.from(kv.key, "base64").toString());
  }

  #events(): z.infer<typeof responseSchema>["Events"] {
    const lines = (this.#earlier + this.#program.output).match(/^\{"Header".*"Events":\[.*\n/gm) ?? [];
    return lines.flatMap((line) => responseSchema.parse(JSON.parse(line)).Events);
  }

  async #put({ machine }: Host, flags = ""): Promise<string> {
    const key = `app/${this.#written.length}`;
    // A put that is sent to a stopped leader is lost.
    await eventually("there is a leader", () => machine.run("ETCDCTL_COMMAND_TIMEOUT=2s etcdctl get app; echo read"));
    await machine.run(`etcdctl put ${key} value ${flags}`);
    this.#written.push(key);
    return key;
  }
}
