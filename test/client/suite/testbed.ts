// The fixture of the client's suite: real members in this process, and clients that reach them over a given transport.
import type { TestContext } from "node:test";
import { Client, type ConnectionOptions } from "../../../src/client/index.ts";
import type { Member } from "../../../src/db/api/index.ts";
import { MemoryCluster } from "../../support/memory-host.ts";

/** A cluster for one test, possibly shared with earlier tests. Disposing of it closes its clients. */
export interface Backend extends AsyncDisposable {
  client(): Client;
}

/** A network path from clients to all members of a cluster, on which a test can inject faults. */
export interface Route extends AsyncDisposable {
  readonly options: Pick<ConnectionOptions, "endpoints" | "dialer">;
  /** Delays all bytes in both directions. Connections can still be opened. */
  hold(): void;
  release(): void;
  /** Breaks all connections. New ones can be opened. */
  cut(): void;
}

/** Creates a route. This is the only part that differs between the runs of the suite. */
export type Transport = (cluster: MemoryCluster) => Promise<Route>;

/** An in-process cluster. Disposing of the testbed closes its clients, routes and members. */
export class Testbed implements AsyncDisposable {
  readonly cluster: MemoryCluster;
  /** The default route for clients. */
  readonly route: Route;
  readonly #transport: Transport;
  readonly #resources = new AsyncDisposableStack();

  private constructor(transport: Transport, cluster: MemoryCluster, route: Route) {
    this.#transport = transport;
    this.cluster = this.#resources.use(cluster);
    this.route = this.#resources.use(route);
  }

  static async start(transport: Transport, { size = 1 } = {}): Promise<Testbed> {
    const cluster = await MemoryCluster.start({ size, limits: { bcryptCost: 4 } });
    return new Testbed(transport, cluster, await transport(cluster));
  }

  /** A route whose faults affect only the clients that are given its `options`. */
  async addRoute(): Promise<Route> {
    return this.#resources.use(await this.#transport(this.cluster));
  }

  /**
   * Creates a client. The default timeouts are long, because the members share the client's event loop and could
   * otherwise appear unreachable on a busy machine.
   */
  client(options: Partial<ConnectionOptions> = {}): Client {
    const timeouts = { dialTimeoutMs: 60_000, requestTimeoutMs: 60_000, dialKeepAliveTimeoutMs: 60_000 };
    return this.#resources.use(new Client({ ...this.route.options, ...timeouts, ...options }));
  }

  /**
   * Cuts `route` when the first member has applied its next write, before it responds. Returns a function that counts
   * the member's writes.
   */
  loseNextWriteResponse(t: TestContext): () => number {
    const member: Member = this.cluster.at(0).member;
    const execute = member.execute.bind(member);
    const { mock } = t.mock.method(member, "execute");
    mock.mockImplementationOnce((...args) => execute(...args).finally(() => this.route.cut()));
    return () => mock.callCount();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#resources.disposeAsync();
  }
}
