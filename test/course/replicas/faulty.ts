// Replicas with one injected bug each: `faulty.ts <fault> <port> <id> <other ids...>`. "none" is the correct primary.
import { spawn } from "node:child_process";
import { existsSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import path from "node:path";
import { type Message, Primary } from "./primary.ts";

/** Backups redirect a request, and then also respond to the same MID. */
class AnswersAfterRedirect extends Primary {
  override handle(message: Message): void {
    super.handle(message);
    if (!this.isPrimary && message.type !== "copy") this.send(message.src, "ok", { MID: message.MID, value: "" });
  }
}

/** Backups crash on the first replication message. */
class Dies extends Primary {
  override handle(message: Message): void {
    if (message.type !== "copy") return super.handle(message);
    console.error("out of ideas");
    process.exit(1);
  }
}

/** Serves correctly, but ignores SIGTERM. Prints its process id. */
class IgnoresSigterm extends Primary {
  override listen(): void {
    process.on("SIGTERM", () => {});
    console.log(process.pid);
    super.listen();
  }
}

/** Starts a detached process that sleeps for an hour, and prints its PID. */
class LeavesProcess extends Primary {
  override listen(): void {
    const child = spawn("sleep", ["3600"], { detached: true, stdio: "ignore" });
    console.log(child.pid);
    super.listen();
  }
}

/** Backups send invalid UTF-8. */
class NotUtf8 extends Primary {
  override handle(message: Message): void {
    if (message.type === "copy") this.sendRaw(Uint8Array.of(0x7b, 0xff, 0xfe, 0x7d));
    super.handle(message);
  }
}

/** Backups send invalid JSON, a JSON array, and an object with missing fields. */
class Garbage extends Primary {
  override handle(message: Message): void {
    if (message.type === "copy") for (const text of ["hello world", "[1, 2]", '{"src": "0000"}']) this.sendRaw(text);
    super.handle(message);
  }
}

/** Prints long lines with multi-byte characters. */
class Noisy extends Primary {
  override handle(message: Message): void {
    console.log(`${"über ".repeat(200)}${message.type}`);
    console.error("→ ".repeat(200));
    super.handle(message);
  }
}

/** Backups print continuously while handling messages. */
class Spews extends Primary {
  override listen(): void {
    super.listen();
    if (!this.isPrimary) setInterval(() => console.log("nothing to say\n".repeat(2000)), 1);
  }
}

/** Persists its store in KEELSON_STATE_DIR. */
class Persistent extends Primary {
  readonly #file = path.join(process.env["KEELSON_STATE_DIR"] ?? ".", "store.json");

  override listen(): void {
    const kept = existsSync(this.#file) ? readFileSync(this.#file, "utf8") : "[]";
    for (const [key, value] of JSON.parse(kept)) this.store.set(key, value);
    super.listen();
  }

  override put(message: Message): void {
    writeFileSync(`${this.#file}.new`, JSON.stringify([...this.store, [message.key, message.value]]));
    renameSync(`${this.#file}.new`, this.#file);
    super.put(message);
  }
}

/** Returns an empty value for the first get, and crashes when the runner re-reads the key after the run. */
class DiesWhenProbed extends Primary {
  #firstGetAt: number | undefined;

  override get(message: Message): void {
    if (this.#firstGetAt === undefined) {
      this.#firstGetAt = performance.now();
      this.send(message.src, "ok", { MID: message.MID, value: "" });
    } else if (performance.now() - this.#firstGetAt < 7000) super.get(message);
    else throw new Error("asked too late");
  }
}

const FAULTS = {
  none: Primary,
  "answers-after-redirect": AnswersAfterRedirect,
  dies: Dies,
  "dies-when-probed": DiesWhenProbed,
  "ignores-sigterm": IgnoresSigterm,
  "leaves-process": LeavesProcess,
  "not-utf8": NotUtf8,
  garbage: Garbage,
  noisy: Noisy,
  spews: Spews,
  persistent: Persistent,
} satisfies Record<string, typeof Primary>;

/** The name of a fault. */
export type Fault = keyof typeof FAULTS;

if (import.meta.main) {
  const [fault = "", ...args] = process.argv.slice(2);
  const found = Object.entries(FAULTS).find(([name]) => name === fault);
  if (found === undefined) throw new Error(`unknown fault "${fault}"`);
  new found[1](args).listen();
}
