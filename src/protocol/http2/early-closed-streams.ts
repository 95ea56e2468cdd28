// Tracks streams that the server closed before the client finished its request, because of an early response, a
// rejection or an error.
//
// Frames for such a stream may still be in flight, and must be ignored (RFC 9113, §5.1). In contrast, frames on a
// stream that the client has ended are an error.

const REMEMBERED_MAX = 10_000;

export class EarlyClosedStreams {
  private readonly streams = new Set<number>();
  /** The highest id that was dropped from the set. Frames up to it are ignored, whichever side ended their stream. */
  private highestEvictedId = 0;

  add(stream: number): void {
    this.streams.add(stream);
    if (this.streams.size <= REMEMBERED_MAX) return;
    const [oldest = 0] = this.streams;
    this.streams.delete(oldest);
    this.highestEvictedId = Math.max(this.highestEvictedId, oldest);
  }

  has(stream: number): boolean {
    return stream <= this.highestEvictedId || this.streams.has(stream);
  }
}
