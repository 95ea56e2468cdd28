// Tracks the outcome of every write in the soak test. An acknowledged write must appear in the history exactly once, at
// its revision, and a rejected write must never appear. A write is discarded once both its client and the history have
// reported it, so that long runs fit in memory.

interface Write {
  outcome: "open" | "acknowledged" | "unknown";
  /** The revision in the client's response. */
  revision?: number | undefined;
  /** The revision at which the write appeared in the history. */
  seenAt?: number;
}

export class Writes {
  readonly #pending = new Map<string, Write>();
  readonly #onViolation: (what: string) => void;
  readonly counts = { acknowledged: 0, unknown: 0, refused: 0 };
  /** The highest revision that was acknowledged to any client. */
  newest = 0;

  constructor(onViolation: (what: string) => void) {
    this.#onViolation = onViolation;
  }

  /** Registers a write. `mark` is its unique ID. */
  sent(mark: string): void {
    this.#pending.set(mark, { outcome: "open" });
  }

  /** Records a successful write. `revision` is undefined if the client method does not return it. */
  acknowledged(mark: string, revision: number | undefined): void {
    this.counts.acknowledged++;
    this.newest = Math.max(this.newest, revision ?? 0);
    this.#settle(mark, { outcome: "acknowledged", revision });
  }

  unknown(mark: string): void {
    this.counts.unknown++;
    this.#settle(mark, { outcome: "unknown" });
  }

  /** Records that the client reported the write as definitely not applied. */
  refused(mark: string): void {
    this.counts.refused++;
    const seenAt = this.#pending.get(mark)?.seenAt;
    if (seenAt !== undefined) this.#onViolation(`${mark} was rejected, but applied at revision ${seenAt}`);
    this.#pending.delete(mark);
  }

  /** Records that the write appeared in the history at `revision`. */
  seen(mark: string, revision: number): void {
    const write = this.#pending.get(mark);
    if (write === undefined || write.seenAt !== undefined) {
      this.#onViolation(`${mark} was applied at revision ${revision}, but was already applied or rejected`);
      return;
    }
    write.seenAt = revision;
    if (write.outcome !== "open") this.#compare(mark, write);
  }

  /** Reports the acknowledged writes that are missing from the history. */
  lost(): readonly string[] {
    return [...this.#pending]
      .filter(([, { outcome }]) => outcome === "acknowledged")
      .map(([mark, { revision }]) => `lost: ${mark} was acknowledged at revision ${revision ?? "unknown"}`);
  }

  #settle(mark: string, answered: Write): void {
    const write = { ...this.#pending.get(mark), ...answered };
    this.#pending.set(mark, write);
    if (write.seenAt !== undefined) this.#compare(mark, write);
  }

  #compare(mark: string, { revision, seenAt }: Write): void {
    this.#pending.delete(mark);
    if (revision !== undefined && revision !== seenAt)
      this.#onViolation(`${mark} was acknowledged at revision ${revision}, but applied at ${seenAt}`);
  }
}
