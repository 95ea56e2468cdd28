// Converts TypeScript to JavaScript while preserving line numbers.
//
// Node replaces types with spaces, but rejects syntax that generates code, such as enums and parameter properties.
// Files with such syntax are compiled with the project's own TypeScript or esbuild.
import path from "node:path";
import { messageOf } from "../../base/index.ts";
import { Patches } from "../../lab/engine/index.ts";
import { NodeModule, realProcess } from "./node-module.ts";
import { type Output, onSourceLines } from "./source-lines.ts";

/** The file needs a compiler, and the project has none. */
export class NoCompilerError extends Error {
  override readonly name = "NoCompilerError";
}

/** Lets a field initializer use a parameter property, as many projects allow. */
const CLASS_FIELD_OPTIONS = { useDefineForClassFields: false };

/** Converts TypeScript source to JavaScript. Like Node, it ignores tsconfig.json. */
export function javaScriptOf(source: string, file: string): string {
  try {
    return withoutTypes(source);
  } catch (error) {
    if (Object(error).code !== "ERR_UNSUPPORTED_TYPESCRIPT_SYNTAX") throw error;
    const output = compileWithTypeScript(source) ?? compileWithEsbuild(source, file);
    if (output !== undefined) return onSourceLines(output);
    throw new NoCompilerError(
      `cannot load ${file} without a compiler: ${messageOf(error)}. Install esbuild, or typescript before version 7, ` +
        `in ${realProcess.cwd()}`,
    );
  }
}

/** Strips types, and suppresses the warning that Node emits when `stripTypeScriptTypes` is called directly. */
function withoutTypes(source: string): string {
  const patches = new Patches();
  patches.wrap(realProcess, "emitWarning", () => () => undefined);
  try {
    return NodeModule.stripTypeScriptTypes(source);
  } finally {
    patches[Symbol.dispose]();
  }
}

/** Compiles with the project's TypeScript, if possible. TypeScript 7 has no `transpileModule`. */
function compileWithTypeScript(source: string): Output | undefined {
  const compiler = requireIfInstalled<{
    transpileModule(source: string, options: object): { outputText: string; sourceMapText: string };
  }>("typescript");
  const compilerOptions = { target: "esnext", module: "preserve", sourceMap: true, ...CLASS_FIELD_OPTIONS };
  const output = compiler?.transpileModule?.(source, { compilerOptions });
  return output && { code: output.outputText, map: output.sourceMapText };
}

function compileWithEsbuild(source: string, file: string): Output | undefined {
  const compiler = requireIfInstalled<{ transformSync(source: string, options: object): Output }>("esbuild");
  return compiler?.transformSync?.(source, {
    loader: "ts",
    sourcefile: file,
    sourcemap: "external",
    tsconfigRaw: { compilerOptions: CLASS_FIELD_OPTIONS },
  });
}

/** Loads a package from the working directory. Returns undefined if it is not installed. */
function requireIfInstalled<Exports>(name: string): Partial<Exports> | undefined {
  const require = NodeModule.createRequire(realProcess.cwd() + path.sep);
  try {
    require.resolve(name);
  } catch {
    return undefined;
  }
  return require(name);
}
