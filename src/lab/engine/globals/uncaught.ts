// Turns unhandled rejections, uncaught exceptions and `process.exit` in simulated code into a failure of the seed.
//
// This patches `process.emit`, because adding a listener is not enough: the test runner's own listener would also
// report the error, without the seed, and again for every run during shrinking.
import { runInThisContext } from "node:vm";
import { currentIncarnation } from "../incarnation.ts";
import type { Patches } from "./patches.ts";

/** Node emits both events in the context of the code that caused them, which identifies the incarnation. */
export function catchUncaught(patches: Patches): void {
  const realProcess: NodeJS.Process = runInThisContext("process"); // Jest gives tests a copy, which receives no events
  patches.wrap(
    realProcess,
    "emit",
    (original) =>
      function (event, ...args) {
        const incarnation =
          event === "unhandledRejection" || event === "uncaughtException" ? currentIncarnation() : undefined;
        if (incarnation === undefined) return original.call(this, event, ...args);
        incarnation.fail(args[0]);
        return true;
      },
  );
  patches.replaceInSimulation(process, "exit", (incarnation, code = "") => {
    const error = new Error(`process.exit(${code}) isn't simulated, unless the app has the option { restart: true }`);
    incarnation.fail(error); // even if the caller catches it
    throw error;
  });
}
