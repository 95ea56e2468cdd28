// The writes that the application has started and the client has not sent yet, oldest first.
//
// A write can wait for its key's queue, a call slot, an auth token, a connection, a ping and HTTP/2 flow control. This
// list covers all those stages, so none of them needs to know about releases (see release-order.ts).
import { type Linked, LinkedList } from "../linked-list.ts";

/** A write, or a barrier. A barrier is removed as soon as it reaches the head of the list. */
interface Entry extends Linked<Entry> {
  /** Defined for a barrier. */
  readonly resolve: (() => void) | undefined;
}

export class UnsentWrites {
  private readonly entries = new LinkedList<Entry>();

  /** Registers a write. Call the result when the write has been sent or has failed. Further calls have no effect. */
  add(): () => void {
    let entry: Entry | undefined = { resolve: undefined, previous: undefined, next: undefined };
    this.entries.append(entry);
    return () => {
      if (entry !== undefined) this.remove(entry);
      entry = undefined;
    };
  }

  /** Resolves when the writes that are unsent now have been sent or have failed. Undefined if there are none. */
  barrier(): Promise<void> | undefined {
    if (this.entries.first === undefined) return undefined;
    return new Promise((resolve) => this.entries.append({ resolve, previous: undefined, next: undefined }));
  }

  private remove(write: Entry): void {
    const { entries } = this;
    entries.remove(write);
    while (entries.first?.resolve !== undefined) {
      entries.first.resolve();
      entries.remove(entries.first);
    }
  }
}
