// A Patroni node: the agent, and the PostgreSQL server that it runs.
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chownSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import http from "node:http";
import path from "node:path";
import { eventually } from "../../support/eventually.ts";
import { type Outcome, RunningProgram, runProgram } from "../../support/run-program.ts";

export interface PatroniOptions {
  readonly name: string;
  readonly directory: string;
  /** The cluster's client endpoints, as host:port. */
  readonly hosts: readonly string[];
  readonly restPort: number;
  readonly postgresPort: number;
  /** The directory that contains PostgreSQL's binaries. */
  readonly programs: string;
}

/** If the test runs as root, Patroni and PostgreSQL run as the user postgres, because PostgreSQL cannot run as root. */
export class PatroniNode {
  readonly name: string;
  readonly #options: PatroniOptions;
  readonly #user = unprivileged();
  readonly #configFile: string;
  #agent: RunningProgram | undefined;

  constructor(options: PatroniOptions) {
    this.name = options.name;
    this.#options = options;
    mkdirSync(options.directory, { recursive: true, mode: 0o700 });
    this.#configFile = path.join(options.directory, "patroni.yml");
    writeFileSync(this.#configFile, configuration(options));
    for (const place of [options.directory, this.#configFile]) {
      if (this.#user !== undefined) chownSync(place, this.#user.uid, this.#user.gid);
    }
  }

  /** The Patroni agent's output. */
  get log(): string {
    return `${this.#agent?.stdout}${this.#agent?.stderr}`;
  }

  start(): void {
    this.#agent = new RunningProgram("patroni", [this.#configFile], { user: this.#user });
  }

  /** Kills the agent and its PostgreSQL server at once. */
  async kill(): Promise<void> {
    this.#agent?.kill();
    const pid = this.#postmaster();
    try {
      if (pid !== undefined) process.kill(pid, "SIGKILL");
    } catch {
      // PostgreSQL has already exited.
    }
    await this.#agent?.ended(); // must come last, because PostgreSQL holds the agent's output open
  }

  /** Returns whether Patroni's REST API reports this node as the primary, or as a running replica. */
  is(role: "primary" | "replica"): Promise<boolean> {
    return new Promise((resolve) => {
      const url = `http://127.0.0.1:${this.#options.restPort}/${role}`;
      const request = http.get(url, { timeout: 3000, agent: false }, (response) => {
        response.resume();
        resolve(response.statusCode === 200);
      });
      request.on("timeout", () => request.destroy());
      request.on("error", () => resolve(false));
    });
  }

  async becomes(role: "primary" | "replica", timeoutMs: number): Promise<void> {
    const check = async () => assert.ok(await this.is(role), this.log.slice(-3000));
    await eventually(`${this.name} is a ${role}`, check, { timeoutMs, intervalMs: 200 });
  }

  /** Runs SQL on this node's server. */
  sql(statement: string): Promise<Outcome> {
    const { postgresPort, programs } = this.#options;
    const words = ["-h", "127.0.0.1", "-p", String(postgresPort), "-U", "postgres", "-d", "postgres"];
    return runProgram(path.join(programs, "psql"), [...words, "-Atc", statement], { env: { PGPASSWORD: "secret" } });
  }

  #postmaster(): number | undefined {
    try {
      const text = readFileSync(path.join(this.#options.directory, "postgres", "postmaster.pid"), "utf8");
      return Number(text.split("\n")[0]);
    } catch {
      return undefined;
    }
  }
}

/** The user postgres, if we are root. */
function unprivileged(): { readonly uid: number; readonly gid: number } | undefined {
  if (process.getuid?.() !== 0) return undefined;
  const id = (flag: string): number => Number(spawnSync("id", [flag, "postgres"], { encoding: "utf8" }).stdout);
  return { uid: id("-u"), gid: id("-g") };
}

function configuration({ name, directory, hosts, restPort, postgresPort, programs }: PatroniOptions): string {
  return JSON.stringify({
    scope: "test",
    name,
    etcd3: { hosts },
    restapi: { listen: `127.0.0.1:${restPort}`, connect_address: `127.0.0.1:${restPort}` },
    bootstrap: {
      dcs: { ttl: 20, loop_wait: 1, retry_timeout: 5, postgresql: { use_pg_rewind: false } },
      initdb: ["no-sync", { encoding: "UTF8" }, { locale: "C" }],
    },
    postgresql: {
      listen: `127.0.0.1:${postgresPort}`,
      connect_address: `127.0.0.1:${postgresPort}`,
      data_dir: path.join(directory, "postgres"),
      bin_dir: programs,
      pgpass: path.join(directory, "pgpass"),
      authentication: {
        superuser: { username: "postgres", password: "secret" },
        replication: { username: "replicator", password: "secret" },
      },
      pg_hba: ["local all all trust", "host all all 127.0.0.1/32 md5", "host replication all 127.0.0.1/32 md5"],
      parameters: { unix_socket_directories: directory, fsync: "off", shared_buffers: "16MB" },
    },
  });
}
