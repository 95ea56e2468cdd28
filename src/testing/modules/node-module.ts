// Node's own `process` and `node:module`. Jest gives tests imitations of both.
import { runInThisContext } from "node:vm";

export const realProcess: NodeJS.Process = runInThisContext("process");
export const NodeModule: typeof import("node:module") = realProcess.getBuiltinModule("node:module");
