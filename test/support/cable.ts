// A TCP proxy whose connections a test can pause or cut. Pausing imitates a hung process, which accepts connections but
// sends nothing.
import assert from "node:assert/strict";
import net from "node:net";
import { createServer, type TlsOptions } from "node:tls";

export class Cable implements AsyncDisposable {
  readonly #server: net.Server;
  readonly #pairs = new Set<readonly [net.Socket, net.Socket]>();
  #isHeld = false;
  /** Connections that have been made so far. */
  connections = 0;
  /** Connections beyond this count are closed immediately. */
  connectionsMax = Number.POSITIVE_INFINITY;
  /** The target of new connections. Changing it makes the cable a load balancer. */
  address: string;
  /** Called with the client-side (`near`) and server-side (`far`) socket of each new connection. */
  tap: ((near: net.Socket, far: net.Socket) => void) | undefined;

  private constructor(address: string, secure: TlsOptions | undefined) {
    this.address = address;
    const join = (near: net.Socket): void => {
      if (this.connections >= this.connectionsMax) return void near.destroy();
      const [host, port] = this.address.split(":");
      this.connections += 1;
      const far = net.connect({ host, port: Number(port) });
      const pair = [near, far] as const;
      this.#pairs.add(pair);
      this.tap?.(near, far);
      for (const [from, to] of [pair, [far, near] as const]) {
        from.on("data", (bytes) => to.write(bytes));
        from.on("error", () => undefined);
        from.on("close", () => {
          to.destroy();
          this.#pairs.delete(pair);
        });
        if (this.#isHeld) from.pause();
      }
    };
    this.#server =
      secure === undefined ? net.createServer(join) : createServer({ ALPNProtocols: ["h2"], ...secure }, join);
  }

  /** Starts a proxy to `address` ("127.0.0.1:port"). With `secure`, it terminates TLS for a plaintext server. */
  static async to(address: string, secure?: TlsOptions): Promise<Cable> {
    const cable = new Cable(address, secure);
    await new Promise<void>((resolve) => cable.#server.listen(0, "127.0.0.1", resolve));
    return cable;
  }

  get endpoint(): string {
    const address = this.#server.address();
    assert.ok(address !== null && typeof address === "object");
    return `127.0.0.1:${address.port}`;
  }

  /** Connections that are open now. */
  get open(): number {
    return this.#pairs.size;
  }

  /** Passes no more bytes in either direction, but still accepts connections. */
  hold(): void {
    this.#isHeld = true;
    for (const socket of [...this.#pairs].flat()) socket.pause();
  }

  /** Stalls the existing connections, as if a NAT router had dropped their state. New connections still work. */
  forget(): void {
    for (const socket of [...this.#pairs].flat()) socket.pause();
  }

  /**
   * Discards the bytes of the existing connections. With `resets`, a connection is reset when the client next sends on
   * it.
   */
  swallow({ resets = false } = {}): void {
    for (const [near, far] of this.#pairs) {
      far.pause();
      near.removeAllListeners("data").on("data", () => {
        if (resets) near.resetAndDestroy();
      });
    }
  }

  release(): void {
    this.#isHeld = false;
    for (const socket of [...this.#pairs].flat()) socket.resume();
  }

  /** Breaks all connections; new ones can be made. */
  cut(): void {
    for (const [near] of this.#pairs) near.destroy();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.cut();
    this.#server.close();
  }
}
