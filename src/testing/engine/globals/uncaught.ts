// Unhandled rejections, uncaught exceptions and `process.exit` in simulated code. They would end a real process; here they fail the seed.
//
// A listener wouldn't do: the test runner has its own, and would report the error without its seed, once for every run of the shrinking.
import { runInThisContext } from "node:vm";
import { currentHost } from "../host.ts";
import type { Patches } from "./patches.ts";

/** Node emits both events in the context of the code that caused them, which identifies the host. */
export function catchUncaught(patches: Patches): void {
  const realProcess: NodeJS.Process = runInThisContext("process"); // Jest gives tests a copy, which receives no events
  patches.wrap(
    realProcess,
    "emit",
    (original) =>
      function (event, ...args) {
        const host = event === "unhandledRejection" || event === "uncaughtException" ? currentHost() : undefined;
        if (host === undefined) return original.call(this, event, ...args);
        host.fail(args[0]);
        return true;
      },
  );
  patches.inHosts(process, "exit", (host, code = "") => {
    const error = new Error(`process.exit(${code}) isn't simulated; return from main or throw instead`);
    host.fail(error); // even if the caller catches it
    throw error;
  });
}
