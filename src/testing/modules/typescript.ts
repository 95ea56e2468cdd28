// TypeScript as JavaScript in which every line keeps its number.
//
// Node replaces types by spaces, but refuses syntax that needs code, such as enums and parameter properties. A file
// with such syntax goes to a compiler of the project.
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { Patches } from "../../lab/engine/index.ts";
import { NodeModule, realProcess } from "./node-module.ts";
import { type Output, onSourceLines } from "./source-lines.ts";

/** The file needs a compiler, and the project has none. */
export class NoCompilerError extends Error {
  override readonly name = "NoCompilerError";
}

/** With this, the initializer of a field may use a parameter property, as many projects allow. */
const FIELDS = { useDefineForClassFields: false };

/** As Node does, this ignores tsconfig.json. */
export function javaScriptOf(source: string, file: string): string {
  try {
    return withoutTypes(source);
  } catch (error) {
    if (Object(error).code !== "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX") throw error;
    const output = byTypeScript(source) ?? byEsbuild(source, file);
    if (output !== undefined) return onSourceLines(output);
    throw new NoCompilerError(
      `cannot load ${file} without a compiler: ${messageOf(error)}. Install esbuild, or typescript before version 7, ` +
        `in ${realProcess.cwd()}`,
    );
  }
}

/** Node strips types silently when it loads a file, but warns when it is asked to. */
function withoutTypes(source: string): string {
  const patches = new Patches();
  patches.wrap(realProcess, "emitWarning", () => () => undefined);
  try {
    return NodeModule.stripTypeScriptTypes(source);
  } finally {
    patches[Symbol.dispose]();
  }
}

/** Version 7 has no `transpileModule`. */
function byTypeScript(source: string): Output | undefined {
  const compiler = installed<{
    transpileModule(source: string, options: object): { outputText: string; sourceMapText: string };
  }>("typescript");
  const compilerOptions = { target: "esnext", module: "preserve", sourceMap: true, ...FIELDS };
  const output = compiler?.transpileModule?.(source, { compilerOptions });
  return output && { code: output.outputText, map: output.sourceMapText };
}

function byEsbuild(source: string, file: string): Output | undefined {
  const compiler = installed<{ transformSync(source: string, options: object): Output }>("esbuild");
  return compiler?.transformSync?.(source, {
    loader: "ts",
    sourcefile: file,
    sourcemap: "external",
    tsconfigRaw: { compilerOptions: FIELDS },
  });
}

/** Undefined: the package isn't found from the working directory. */
function installed<Exports>(name: string): Partial<Exports> | undefined {
  const require = NodeModule.createRequire(realProcess.cwd() + path.sep);
  try {
    require.resolve(name);
  } catch {
    return undefined;
  }
  return require(name);
}
