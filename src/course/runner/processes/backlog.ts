// Work that can wait, such as writing the trace. The runner relays every datagram, so whatever it does while a request
// is in flight counts towards the replica's latency. A request takes a few milliseconds, and the course's clients send
// one every 60 ms or more, so work that is postponed a little usually runs between two requests.

/** The longest time that a task waits. */
const DELAY_MS = 15;

/** Limits the backlog's memory, and the time for which `flush` keeps the runner from relaying. */
const TASKS_MAX = 200;

/** Runs tasks a little later, in the order in which they were added. */
export class Backlog {
  #tasks: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;

  add(task: () => void): void {
    this.#tasks.push(task);
    if (this.#tasks.length >= TASKS_MAX) this.flush();
    else this.#timer ??= setTimeout(() => this.flush(), DELAY_MS);
  }

  /** Runs all waiting tasks now. */
  flush(): void {
    const tasks = this.#tasks;
    this.#tasks = [];
    clearTimeout(this.#timer);
    this.#timer = undefined;
    for (const task of tasks) task();
  }
}
