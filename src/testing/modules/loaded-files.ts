// Lists the modules that Node or a test runner has loaded. Node does not expose its ES modules, and each runner has its
// own registry. However, V8 compiles them all, and reports its scripts to an in-process debugger.
import type { Debugger, Session } from "node:inspector";
import { fileURLToPath } from "node:url";
import { NodeModule, realProcess } from "./node-module.ts";
import { isStub } from "./redirect-imports.ts";

/** `embedderName` is the file. Unlike `url`, it is empty for the result of `eval`, such as an app's copy. */
type Script = Debugger.ScriptParsedEventDataType & { readonly embedderName?: string };

/** One session stays connected, because V8 discards the test's coverage counters when its last debugger leaves. */
let hasLastingSession = false;

/** Throws if Node has no inspector, or denies its use. */
export function loadedFiles(): ReadonlySet<string> {
  const scripts = compiledScripts();
  const context = scripts.at(-1)?.executionContextId; // Jest runs each test file in a context of its own
  const files = scripts.flatMap(({ embedderName: name = "", executionContextId }) => {
    if (executionContextId !== context || isStub(name)) return [];
    return name.startsWith("file:///") ? fileURLToPath(name) : name;
  });
  // Add the require cache: JSON files have no script, and V8 may have collected the script of a module without
  // functions.
  return new Set([...files, ...Object.keys(NodeModule.createRequire(import.meta.url).cache)]);
}

/** Lists V8's scripts. The last is compiled here, and so identifies the calling context. */
function compiledScripts(): readonly Script[] {
  const scripts: Script[] = [];
  if (!hasLastingSession) attachDebugger(undefined);
  hasLastingSession = true;
  const session = attachDebugger((script) => scripts.push(script));
  new Function();
  session.disconnect();
  return scripts;
}

/** A session in the same thread reports all scripts before `post` returns. */
function attachDebugger(onScript: ((script: Script) => void) | undefined): Session {
  const session = new (realProcess.getBuiltinModule("node:inspector").Session)();
  session.connect();
  if (onScript !== undefined) session.on("Debugger.scriptParsed", ({ params }) => onScript(params));
  session.post("Debugger.enable");
  session.post("Debugger.setSkipAllPauses", { skip: true });
  return session;
}
