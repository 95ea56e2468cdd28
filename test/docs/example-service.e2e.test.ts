// Runs examples/service under its own supervisor, while killing and pausing its instances.
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { open } from "../../src/embedded/index.ts";
import { freePortPairs } from "../support/cluster/ports.ts";
import { eventually } from "../support/eventually.ts";
import { ROOT } from "../support/repository.ts";
import { RunningProgram } from "../support/run-program.ts";
import { temporaryDirectory } from "../support/temporary-directory.ts";

const NAMES = ["a", "b", "c"];
const START = path.join(ROOT, "examples", "service", "start.js");
const env = { NODE_OPTIONS: `--import=${import.meta.resolve("../testing/package-sources.ts")}` };

interface Heartbeat {
  readonly leader: string;
  readonly revision: number;
}

/** The supervisor start.js and its three service instances. */
class Service implements AsyncDisposable {
  readonly program: RunningProgram;
  readonly #ports: readonly number[];
  readonly #dataDir = temporaryDirectory();

  constructor(ports: readonly number[]) {
    this.#ports = ports;
    this.program = new RunningProgram(process.execPath, [START, `--ports=${ports}`, `--data-dir=${this.#dataDir}`], {
      env,
    });
  }

  /** The periods for which a report was sent, across all instances and restarts. */
  get reports(): readonly string[] {
    return this.program.stdout.match(/(?<=sends the report of ).*\n/g) ?? [];
  }

  /** Returns the PID of an instance's most recent process. */
  pidOf(name: string): number {
    const pids = this.program.stdout.match(new RegExp(`(?<=^${name} is process )\\d+(?=\n)`, "gm"));
    return Number(pids?.at(-1) ?? assert.fail(`${name} has not started`));
  }

  /** Repeats a request until it succeeds, and returns the response's body. */
  request(name: string, route: string, options?: RequestInit): Promise<string> {
    return eventually(`${name} responds to ${route}`, async () => {
      const response = await fetch(`http://127.0.0.1:${this.#portOf(name)}${route}`, options);
      const body = await response.text();
      return response.ok && body;
    });
  }

  /** Waits until `name` reads a heartbeat from a leader that was elected after `revision`. */
  heartbeatAfter(revision: number, name: string): Promise<Heartbeat> {
    return eventually("a new leader writes", async () => {
      const heartbeat: Heartbeat | null = JSON.parse(await this.request(name, "/heartbeat"));
      return heartbeat !== null && heartbeat.revision > revision && heartbeat;
    });
  }

  /** Sets the greeting through one instance, and waits until all instances serve it. */
  async greet(at: string, greeting: string): Promise<void> {
    await this.request(at, "/config/greeting", { method: "PUT", body: greeting });
    for (const name of NAMES) {
      const isCurrent = async (): Promise<boolean> => (await this.request(name, "/")) === `${greeting} from ${name}\n`;
      await eventually(`${name} has the greeting ${greeting}`, isCurrent);
    }
  }

  /**
   * Every heartbeat that was written, oldest first. Opens a majority of the data directories, so the service must have
   * stopped.
   */
  async storedHeartbeats(): Promise<readonly Heartbeat[]> {
    const cluster = Object.fromEntries(NAMES.map((name) => [name, `127.0.0.1:${this.#portOf(name) + 1}`]));
    const flags = { "log-level": "error" }; // no warnings about the absent member
    const openAs = (name: string) => open({ dir: path.join(this.#dataDir, name), name, cluster, flags });
    await using a = await openAs("a");
    await using _b = await openAs("b");
    await a.ready();
    const heartbeats: Heartbeat[] = [];
    for await (const { events } of a.history("heartbeat"))
      for (const { kv } of events) heartbeats.push(JSON.parse(kv.text));
    return heartbeats;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.program.stop("SIGTERM");
  }

  #portOf(name: string): number {
    return this.#ports[NAMES.indexOf(name)] ?? assert.fail(`no instance ${name}`);
  }
}

const otherThan = (name: string): string => NAMES.find((other) => other !== name) ?? assert.fail();

test("the example service survives a crash of each instance, and a paused leader", async () => {
  await using service = new Service(await freePortPairs(3));
  await service.program.prints("Ctrl-C stops everything");
  const first = await service.heartbeatAfter(0, "a");

  // The leader dies, and the greeting changes before it is back.
  process.kill(service.pidOf(first.leader), "SIGKILL");
  await service.greet(otherThan(first.leader), "Ahoy");
  const second = await service.heartbeatAfter(first.revision, first.leader);

  // The next leader is paused until it is replaced, and then resumes its leader task.
  const paused = service.pidOf(second.leader);
  process.kill(paused, "SIGSTOP");
  const third = await service
    .heartbeatAfter(second.revision, otherThan(second.leader))
    .finally(() => process.kill(paused, "SIGCONT"));
  await service.greet(second.leader, "Moin");
  assert.equal(service.pidOf(second.leader), paused, "a replaced leader keeps running");

  // The other two die at once, so the cluster loses its quorum.
  const victims = NAMES.filter((name) => name !== first.leader);
  for (const name of victims) process.kill(service.pidOf(name), "SIGKILL");
  await service.greet(otherThan(first.leader), "Salut");
  const sent = service.reports.length;
  await eventually("the reports continue", () => service.reports.length > sent);

  assert.equal(await service.program.stop("SIGINT"), 0, service.program.output);
  const { reports, program } = service;
  assert.deepEqual(reports, [...new Set(reports)], program.output);

  const heartbeats = await service.storedHeartbeats();
  assert.ok(new Set(heartbeats.map(({ leader }) => leader)).size > 1, "leadership must have moved");
  const turns = heartbeats.map(({ revision }) => revision);
  for (const { revision } of [first, second, third]) assert.ok(turns.includes(revision));
  assert.deepEqual(
    turns,
    turns.toSorted((left, right) => left - right),
    "an old leader wrote after its successor",
  );
});
