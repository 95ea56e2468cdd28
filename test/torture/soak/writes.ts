// Every write of the soak and what became of it: acknowledged writes are in the history once, at their revision;
// refused ones never are. A write is forgotten when both its client and the history have reported it, so that hours of
// them fit into memory.

interface Write {
  outcome: "open" | "acknowledged" | "unknown";
  /** As its client was answered. */
  revision?: number | undefined;
  /** As the history has it. */
  seenAt?: number;
}

export class Writes {
  readonly #pending = new Map<string, Write>();
  readonly #onViolation: (what: string) => void;
  readonly counts = { acknowledged: 0, unknown: 0, refused: 0 };
  /** The newest revision that any client was answered. */
  newest = 0;

  constructor(onViolation: (what: string) => void) {
    this.#onViolation = onViolation;
  }

  /** `mark` is a text that no other write has. */
  sent(mark: string): void {
    this.#pending.set(mark, { outcome: "open" });
  }

  /** `revision` is undefined where the client does not return it. */
  acknowledged(mark: string, revision: number | undefined): void {
    this.counts.acknowledged++;
    this.newest = Math.max(this.newest, revision ?? 0);
    this.#settle(mark, { outcome: "acknowledged", revision });
  }

  unknown(mark: string): void {
    this.counts.unknown++;
    this.#settle(mark, { outcome: "unknown" });
  }

  /** The client said that it was certainly not applied. */
  refused(mark: string): void {
    this.counts.refused++;
    const seenAt = this.#pending.get(mark)?.seenAt;
    if (seenAt !== undefined) this.#onViolation(`${mark} was refused, and applied at revision ${seenAt}`);
    this.#pending.delete(mark);
  }

  /** The history has it at this revision. */
  seen(mark: string, revision: number): void {
    const write = this.#pending.get(mark);
    if (write === undefined || write.seenAt !== undefined) {
      this.#onViolation(`${mark} was applied at revision ${revision}, after it was applied or refused before`);
      return;
    }
    write.seenAt = revision;
    if (write.outcome !== "open") this.#compare(mark, write);
  }

  /** Acknowledged writes that the history does not have. */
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
      this.#onViolation(`${mark} was acknowledged at revision ${revision}, and is at ${seenAt}`);
  }
}
