// Four pm2 workers that share a directory, under load, with reloads, an upgrade of the package, and kills.
import assert from "node:assert/strict";
import { copyFileSync, existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import path from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { Prng } from "../../../src/base/index.ts";
import { open } from "../../../src/embedded/index.ts";
import { freePorts } from "../../support/cluster/ports.ts";
import { eventually } from "../../support/eventually.ts";
import { runProgram } from "../../support/run-program.ts";
import { temporaryDirectory } from "../../support/temporary-directory.ts";
import { installAs } from "../install-as.ts";
import { memberIn, membersIn, processesIn } from "../processes.ts";

const WORKERS = 4;
const CALLERS = 8;
const KILLS_PER_RELOAD = 10;

export interface SoakOptions {
  /** The directories of the installed packages. */
  readonly keelson: string;
  readonly pm2: string;
  readonly seconds: number;
  readonly kills: number;
  readonly seed: number;
}

/** Runs the soak test and returns its statistics. Rejects if a guarantee of `shared: true` is violated. */
export async function soak(options: SoakOptions): Promise<Record<string, number>> {
  const home = temporaryDirectory();
  const dir = path.join(home, "data");
  const [port = 0] = await freePorts(1);
  installAs("1.0.0", { from: options.keelson, project: home });
  await using service = new Service({ home, port, pm2: options.pm2 });
  await service.start();
  await using load = new Load(port);
  let membersMax = 0;
  using _census = setInterval(() => {
    membersMax = Math.max(membersMax, membersIn(dir).length);
  }, 250);
  const faults = await injectFaults(options, { service, load, home, dir });
  await load[Symbol.asyncDispose]();
  await service.pm2("delete", "all");
  await eventually("no member is left", () => processesIn(dir).length === 0);

  const ticks = linesOf(path.join(home, "ticks"));
  await using db = await open({ dir });
  const stored = new Set<string>();
  for await (const kv of db.list("/")) stored.add(kv.keyText);
  const found = {
    lost: load.acknowledged.filter((key) => !stored.has(key)),
    repeatedTicks: ticks.length - new Set(ticks).size,
    failures: linesOf(path.join(home, "failures")),
    membersMax,
  };
  assert.deepEqual(found, { lost: [], repeatedTicks: 0, failures: [], membersMax: 1 });
  assert.ok(ticks.length > 0);
  return {
    ...faults,
    "acknowledged writes": load.acknowledged.length,
    "requests that failed during a kill": load.failures.length,
    "slowest successful request, ms": Math.round(load.longestMs),
    "jobs run": ticks.length,
  };
}

function linesOf(file: string): string[] {
  return existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : [];
}

async function injectFaults(
  { keelson, seconds, kills, seed }: SoakOptions,
  { service, load, home, dir }: { service: Service; load: Load; home: string; dir: string },
): Promise<Record<string, number>> {
  const random = new Prng(seed);
  const counts = { reloads: 0, "kills of a worker": 0, "kills of the member": 0 };
  const reload = async (): Promise<void> => {
    await service.online();
    await load.recovered();
    const before = load.failures.length;
    await service.pm2("reload", "all");
    await load.recovered();
    // A request that no worker has received was lost before it could reach Keelson.
    const received = new Set(linesOf(path.join(home, "received")));
    const failures = load.failures.slice(before).filter(({ url }) => received.has(url));
    assert.deepEqual(failures, [], "a reload fails no request");
    counts.reloads++;
  };
  const beganMs = performance.now();
  for (let kill = 1; kill <= kills; kill++) {
    const worker = random.pick(await service.online());
    await load.recovered();
    const member = await eventually("a member runs", () => memberIn(dir));
    // Rotate through killing both processes, only the member, and only a worker.
    for (const pid of [[worker], [worker, member], [member]][kill % 3] ?? []) {
      process.kill(pid, "SIGKILL");
      counts[pid === member ? "kills of the member" : "kills of a worker"]++;
    }
    await eventually(
      "a killed worker is replaced",
      async () => kill % 3 === 2 || !(await service.online()).includes(worker),
    );
    if (kill % KILLS_PER_RELOAD === 0) await reload();
    if (kill === Math.ceil(kills / 2)) {
      await load.recovered();
      const old = await eventually("a member runs", () => memberIn(dir));
      installAs("1.1.0", { from: keelson, project: home });
      await reload();
      assert.notEqual(memberIn(dir), old, "the upgrade replaces the member");
    }
    await delay(Math.max(0, beganMs + (1000 * seconds * kill) / kills - performance.now()));
  }
  await load.recovered();
  return { seconds: Math.round((performance.now() - beganMs) / 1000), ...counts };
}

/** Runs the workers under a private pm2 daemon. */
class Service implements AsyncDisposable {
  readonly #settings;
  readonly #state: string;

  constructor(settings: { readonly home: string; readonly port: number; readonly pm2: string }) {
    this.#settings = settings;
    this.#state = path.join(settings.home, "pm2");
    mkdirSync(this.#state);
    writeFileSync(path.join(this.#state, "touch"), ""); // prevents pm2's update check on its first start
    copyFileSync(path.join(import.meta.dirname, "worker.js"), path.join(settings.home, "worker.mjs"));
  }

  async start(): Promise<void> {
    const patient = ["--wait-ready", "--listen-timeout=100000", "--kill-timeout=100000"];
    await this.pm2("start", "worker.mjs", `--instances=${WORKERS}`, ...patient);
  }

  async pm2(...words: readonly string[]): Promise<void> {
    const { home: cwd, port, pm2 } = this.#settings;
    const env = { PM2_HOME: this.#state, PM2_DISABLE_VERSION_CHECK: "1", PORT: `${port}`, XDG_CACHE_HOME: cwd };
    const { status, stdout, stderr } = await runProgram(process.execPath, [`${pm2}/bin/pm2`, ...words], { cwd, env });
    assert.equal(status, 0, stdout + stderr);
  }

  /** The process ids of the workers, once all listen. */
  online(): Promise<number[]> {
    const { home } = this.#settings;
    return eventually("all workers listen", () => {
      const pids = readdirSync(home).flatMap((name) => /^listens-(\d+)$/.exec(name)?.[1] ?? []);
      const running = pids.filter((pid) => existsSync(`/proc/${pid}/cwd/listens-${pid}`)).map(Number);
      return running.length === WORKERS && running;
    });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.pm2("kill");
  }
}

/** Generates HTTP load from concurrent callers, with a new connection for each request. */
class Load implements AsyncDisposable {
  readonly acknowledged: string[] = [];
  readonly failures: { readonly url: string; readonly answer: string }[] = [];
  longestMs = 0;
  /** For each caller, the number of its last successful request. */
  readonly #succeeded = new Array<number>(CALLERS).fill(0);
  readonly #callers: Promise<unknown>;
  #sent = 0;
  #isOver = false;

  constructor(port: number) {
    this.#callers = Promise.all(this.#succeeded.map((_, caller) => this.#call(port, caller)));
  }

  /** Resolves when every caller has succeeded with a request that it sends from now on. */
  async recovered(): Promise<void> {
    const sent = this.#sent;
    await eventually("all callers succeed", () => this.#succeeded.every((number) => number > sent));
  }

  async #call(port: number, caller: number): Promise<void> {
    for (; !this.#isOver; await delay(100)) {
      const number = ++this.#sent;
      const beganMs = performance.now();
      // node:cluster never closes a connection that it was passing to a killed worker.
      const request = {
        host: "127.0.0.1",
        port,
        path: `/${number}`,
        agent: false,
        signal: AbortSignal.timeout(30_000),
      };
      const answer = await new Promise<string>((resolve, reject) => {
        get(request, (response) => resolve(text(response))).on("error", reject);
      }).catch(String);
      if (answer === "stored") {
        this.acknowledged.push(request.path);
        this.#succeeded[caller] = number;
        this.longestMs = Math.max(this.longestMs, performance.now() - beganMs);
      } else this.failures.push({ url: request.path, answer });
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#callers;
  }
}
