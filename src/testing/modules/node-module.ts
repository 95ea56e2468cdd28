// The real `process` and `node:module` of Node.js. Jest replaces both in its test sandbox.
import { runInThisContext } from "node:vm";

export const realProcess: NodeJS.Process = runInThisContext("process");
export const NodeModule: typeof import("node:module") = realProcess.getBuiltinModule("node:module");
