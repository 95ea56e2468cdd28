// A connection in memory. Unlike node:stream's duplexPair, it passes on a close, and delivers no bytes before `write`
// has returned.
import { Duplex } from "node:stream";

export function streamPair(): readonly [Duplex, Duplex] {
  const [near, far] = [new End(), new End()];
  near.other = far;
  far.other = near;
  return [near, far];
}

class End extends Duplex {
  other: End = this;
  /** Completes the other end's write, which has filled this end's buffer. */
  #release: (() => void) | undefined;

  constructor() {
    super({ allowHalfOpen: false });
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    const { other } = this;
    const bytes = Buffer.from(chunk);
    queueMicrotask(() => {
      if (other.destroyed || other.push(bytes)) done();
      else other.#release = done;
    });
  }

  override _read(): void {
    const release = this.#release;
    this.#release = undefined;
    release?.();
  }

  override _final(done: () => void): void {
    this.other.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    queueMicrotask(() => {
      this.other.push(null);
      this._read();
    });
    done(error);
  }
}
