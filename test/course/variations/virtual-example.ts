// Runs variations of examples/replica in virtual time. Its modules become one generator function, which yields where the
// event loop waits, and gets its socket, clock and random numbers as arguments.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { stripTypeScriptTypes } from "node:module";
import path from "node:path";
import { compileFunction } from "node:vm";
import { Prng } from "../../../src/base/index.ts";
import type { JsonObject } from "../../../src/course/protocol.ts";
import type { VirtualHostOptions, VirtualReplicaFactory } from "../../../src/course/runner/virtual-host.ts";
import { ROOT } from "../../support/repository.ts";

/** Pairs of a piece of the example's source and its replacement. */
export type Edits = readonly (readonly [original: string, replacement: string])[];

/** Yields the time to wait in ms, and receives a message, or undefined after that time. */
type EventLoop = Generator<number, never, JsonObject | undefined>;

const MODULES = ["state", "timers", "network", "appends", "clients", "elections", "print", "main"];
const SOURCE = MODULES.map((name) => readFileSync(path.join(ROOT, "examples/replica", `${name}.ts`), "utf8")).join("");
const AS_GENERATOR: Edits = [["await receive(msUntilTimeout())", "yield msUntilTimeout()"]];

/** Returns the options of a virtual host for the example with these edits. */
export function variationOf(edits: Edits): Omit<VirtualHostOptions, "seed"> {
  let source = SOURCE.replaceAll(/^import .*$|^export /gm, "");
  for (const [original, replacement] of [...edits, ...AS_GENERATOR]) {
    assert.equal(source.split(original).length, 2, `the example must contain this once: ${original}`);
    source = source.replace(original, () => replacement);
  }
  const code = stripTypeScriptTypes(`(function* ({ process, createSocket, performance, Math, console }) {${source}})`);
  const main = compileFunction(`return ${code}`)() as (globals: object) => EventLoop;
  return { makeReplica: (options) => virtualReplica(main, options), hop: { base: 0.5, jitter: 1 } };
}

function virtualReplica(
  main: (globals: object) => EventLoop,
  { id, others, seed, now }: Parameters<VirtualReplicaFactory>[0],
): ReturnType<VirtualReplicaFactory> {
  const random = new Prng(seed);
  const outbox: object[] = [];
  const socket = { bind: () => socket, on() {}, send: (text: string) => outbox.push(JSON.parse(text)) };
  const loop = main({
    process: { argv: ["node", "main.ts", "1", id, ...others] },
    createSocket: () => socket,
    performance: { now: () => now },
    Math: Object.create(Math, { random: { value: () => random.float() } }),
    console: { log() {} },
  });
  let wakesAt = now;
  const resume = (message: JsonObject | undefined, time: number) => {
    now = time;
    wakesAt = now + loop.next(message).value;
  };
  return {
    start: (time) => resume(undefined, time),
    receive: resume,
    tick(time) {
      if (time >= wakesAt) resume(undefined, time);
    },
    takeMessages: () => outbox.splice(0),
  };
}
