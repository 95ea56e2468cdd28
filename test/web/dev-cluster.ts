// `keelson dev` and `keelson serve`, for the tests of the cluster page.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { KEELSON } from "../support/repository.ts";

/** A member alone, with the defaults of `keelson serve`. Resolves when it serves clients. */
export async function startMember(
  directory: string,
  port: number,
): Promise<{ readonly url: string; stop(): Promise<void> }> {
  const [url, peerUrl] = [`http://127.0.0.1:${port}`, `http://127.0.0.1:${port + 1}`];
  const words = [
    `--data-dir=${directory}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=${peerUrl}`,
    `--initial-advertise-peer-urls=${peerUrl}`,
  ];
  const { child, ended } = await startServe(words);
  const stop = async (): Promise<void> => {
    child.kill("SIGINT");
    await ended;
  };
  return { url, stop };
}

/** `keelson serve` with these flags. Resolves when it serves clients. */
export async function startServe(flags: readonly string[]) {
  const words = ["serve", ...flags, "--log-outputs=stdout"];
  const child = spawn(KEELSON, words, { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  let output = "";
  for await (const text of child.stdout.setEncoding("utf8").iterator({ destroyOnReturn: false })) {
    output += text;
    if (output.includes("ready to serve client requests")) break;
  }
  child.stdout.resume();
  return { child, ended };
}

export class DevCluster {
  readonly endpoints: readonly string[];
  readonly #child: ChildProcess;
  #output = "";

  private constructor(child: ChildProcess, ports: readonly number[]) {
    this.#child = child;
    this.endpoints = ports.map((port) => `http://127.0.0.1:${port}`);
  }

  /** Resolves when all members serve clients. `flags` are those of the members. */
  static async start(directory: string, ports: readonly number[], flags: readonly string[] = []): Promise<DevCluster> {
    const words = ["dev", `--data-dir=${directory}`, `--ports=${ports.join(",")}`, "--", ...flags];
    const child = spawn(KEELSON, words, { stdio: ["ignore", "pipe", "inherit"] });
    const cluster = new DevCluster(child, ports);
    for await (const text of child.stdout.setEncoding("utf8").iterator({ destroyOnReturn: false })) {
      cluster.#output += text;
      if (cluster.#output.includes("Ctrl-C stops")) break;
    }
    child.stdout.resume();
    return cluster;
  }

  /** Suspends members that were not restarted yet, during `look`. */
  async whileSuspended(members: readonly string[], look: () => Promise<void>): Promise<void> {
    const pids = members.map((member) => this.#pidOf(member));
    try {
      for (const pid of pids) process.kill(pid, "SIGSTOP");
      await look();
    } finally {
      for (const pid of pids) process.kill(pid, "SIGCONT");
    }
  }

  /** Kills a member that was not restarted yet. `keelson dev` is suspended during `look`, so the restart waits for it. */
  async whileKilled(member: string, look: () => Promise<void>): Promise<void> {
    const pid = this.#pidOf(member);
    this.#child.kill("SIGSTOP");
    try {
      process.kill(pid, "SIGKILL");
      await look();
    } finally {
      this.#child.kill("SIGCONT");
    }
  }

  async stop(): Promise<void> {
    if (this.#child.exitCode !== null || this.#child.signalCode !== null) return;
    const ended = once(this.#child, "exit");
    this.#child.kill("SIGINT");
    await ended;
  }

  #pidOf(member: string): number {
    return Number(new RegExp(`^ +${member} .*process (\\d+)$`, "m").exec(this.#output)?.[1]);
  }
}
