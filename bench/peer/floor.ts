// The baseline for a single client's puts: three processes exchange the messages and perform the syncs of a replicated
// write, without parsing or state. The result includes the cost of Node's sockets and event loop.
import { once } from "node:events";
import net from "node:net";
import path from "node:path";
import { RunningProgram } from "../../test/support/run-program.ts";
import { temporaryDirectory } from "../../test/support/temporary-directory.ts";
import { type Measured, percentiles } from "./throughput.ts";

const PROGRAM = path.join(import.meta.dirname, "floor-program.ts");

/** About the size of a put of the benchmark. */
export const RECORD = Buffer.alloc(300);

export class Floor implements AsyncDisposable {
  /** Holds the logs: leader, follower-1 and follower-2. */
  readonly directory: string;
  readonly #client: net.Socket;
  readonly #programs: AsyncDisposableStack;

  private constructor(directory: string, client: net.Socket, programs: AsyncDisposableStack) {
    this.directory = directory;
    this.#client = client;
    this.#programs = programs;
  }

  static async start(): Promise<Floor> {
    const directory = temporaryDirectory("keelson-floor-");
    await using programs = new AsyncDisposableStack();
    const start = async (name: string, followers: readonly string[] = []): Promise<string> => {
      const words = [PROGRAM, path.join(directory, name), `${RECORD.length}`, ...followers];
      const program = programs.use(new RunningProgram(process.execPath, words));
      await program.prints("\n");
      return program.stdout.trim();
    };
    const port = await start("leader", await Promise.all([start("follower-1"), start("follower-2")]));
    const client = net.connect({ host: "127.0.0.1", port: Number(port), noDelay: true });
    await once(client, "connect");
    return new Floor(directory, client, programs.move());
  }

  /** Writes records sequentially for the given duration. */
  async measure(seconds: number): Promise<Pick<Measured, "operations" | "perSecond" | "p50" | "p99" | "latencies">> {
    const latencies: number[] = [];
    const begin = performance.now();
    for (let now = begin; now - begin < 1000 * seconds; now = performance.now()) {
      this.#client.write(RECORD);
      await once(this.#client, "data");
      latencies.push(performance.now() - now);
    }
    const operations = latencies.length;
    return { operations, perSecond: (1000 * operations) / (performance.now() - begin), ...percentiles(latencies) };
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#client.destroy();
    return this.#programs.disposeAsync();
  }
}
