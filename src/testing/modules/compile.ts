// Compiles a module's source file into a function, which evaluates a new copy of the module at each call.
//
// Only the module syntax is replaced, and every line keeps its number:
//
//   import { a } from "./a.js";        with (imports) function* ($module) { $module.export({ b: () => b }); yield;
//   export const b = a + 1;            const b = a + 1; }
//
// `with` keeps imports live. The `yield` lets all modules of a cycle declare their functions before the first one runs.
import { readFileSync } from "node:fs";
import { pathToFileURL } from "node:url";
import { type AnyNode, type Identifier, type Literal, type Program, parse } from "acorn";
import { ancestor } from "acorn-walk";
import { NodeModule, realProcess } from "./node-module.ts";
import { javaScriptOf } from "./typescript.ts";

/** The runtime interface that replaces `import()`, `export` and `import.meta` in compiled code. */
export interface ModuleHost {
  import(specifier: unknown): Promise<unknown>;
  export?(getters: Record<string, () => unknown>): void;
  readonly meta?: object;
}

/** An import or re-export. Each pair is [local name, name in the source module], where "*" is the whole namespace. */
export interface Dependency {
  readonly specifier: string;
  readonly imports: readonly (readonly [string, string])[];
  readonly exports: readonly (readonly [string, string])[] | "all";
}

export interface CompiledScript {
  readonly format: "commonjs";
  readonly run: (host: ModuleHost, ...parameters: unknown[]) => void;
}

export interface CompiledModule {
  readonly format: "module";
  readonly dependencies: readonly Dependency[];
  readonly isAsync: boolean;
  readonly bind: (imports: object) => (host: ModuleHost) => Iterator<void> | AsyncIterator<void>;
}

interface Edit {
  readonly start: number;
  readonly end: number;
  readonly text: string;
}

const HOST = "$keelsonModule";
const DEFAULT = "$keelsonDefault";

/**
 * Compiles a JavaScript, JSON or TypeScript file. Throws SyntaxError for invalid source, and NoCompilerError if the
 * file needs a TypeScript compiler that is not installed.
 */
export function compile(file: string): CompiledScript | CompiledModule {
  const text = readFileSync(file, "utf8")
    .replace(/^\uFEFF/, "")
    .replace(/^#!/, "//");
  if (file.endsWith(".json")) return compileScript(`module.exports = JSON.parse(${JSON.stringify(text)});`, file);
  const source = /\.[cm]?ts$/.test(file) ? javaScriptOf(text, file) : text;
  if (isDeclaredModule(file)) return compileModule(source, file);
  try {
    return compileScript(source, file);
  } catch {
    return compileModule(source, file);
  }
}

function isDeclaredModule(file: string): boolean {
  if (/\.[cm][jt]s$/.test(file)) return /\.m.s$/.test(file);
  const manifest = NodeModule.findPackageJSON(pathToFileURL(file).href);
  return manifest?.endsWith("package.json") === true && NodeModule.createRequire(file)(manifest).type === "module";
}

function compileScript(source: string, file: string): CompiledScript {
  const mayImport = /\bimport\s*\(/.test(source);
  const edits = mayImport ? scan(parse(source, { ecmaVersion: "latest", sourceType: "commonjs" })).edits : [];
  const head = `function (${HOST}, exports, require, module, __filename, __dirname)`;
  return { format: "commonjs", run: evaluate(`${head} {${applyEdits(source, edits)}\n}`, file) };
}

function compileModule(source: string, file: string): CompiledModule {
  const program = parse(source, { ecmaVersion: "latest", sourceType: "module", preserveParens: true });
  const { edits, isAsync } = scan(program);
  const body = applyEdits(source, [...program.body.flatMap(editsOf), ...edits]);
  const getters = program.body.flatMap(exportsOf).map(([name, local]) => `[${JSON.stringify(name)}]: () => ${local}`);
  const head = `${isAsync ? "async " : ""}function* (${HOST}) { "use strict"; ${HOST}.export({${getters}}); yield;`;
  const bind = evaluate(`function (${HOST}) { with (${HOST}) return ${head}${body}\n} }`, file);
  return { format: "module", dependencies: program.body.flatMap(dependencyOf), isAsync, bind };
}

/** Unlike `node:vm`, `eval` compiles in the calling context, which under Jest has the simulated globals. */
function evaluate(expression: string, file: string): never {
  // biome-ignore lint/security/noGlobalEval: this is the code that the app has asked to load
  return globalThis.eval(`(${expression})\n//# sourceURL=${urlInStacks(expression, file)}`) as never;
}

/**
 * A loader such as tsx registers the source map of its own translation under the file's URL, and Node would apply that
 * map to the copy. So the copy gets another spelling of the URL, unless the file names a source map itself.
 */
function urlInStacks(code: string, file: string): string {
  const url = pathToFileURL(file).href.replaceAll("'", "%27");
  const mayBeMapped = realProcess.sourceMapsEnabled && !/^\/\/# sourceMappingURL=/m.test(code);
  return mayBeMapped ? url.replace("file:///", "file://localhost/") : url;
}

/** Finds `import()`, `import.meta`, and `await` outside functions. */
function scan(program: Program): { edits: Edit[]; isAsync: boolean } {
  const edits: Edit[] = [];
  let isAsync = false;
  const noteAwait = (ancestors: readonly { type: string }[]): void => {
    isAsync ||= !ancestors.some(({ type }) => type.includes("Function"));
  };
  ancestor(program, {
    ImportExpression: ({ start }) => edits.push({ start, end: start + "import".length, text: `${HOST}.import` }),
    MetaProperty: ({ start, end, meta }) => meta.name === "import" && edits.push({ start, end, text: `${HOST}.meta` }),
    AwaitExpression: (_node, _, ancestors) => noteAwait(ancestors),
    ForOfStatement: (node, _, ancestors) => node.await && noteAwait(ancestors),
    VariableDeclaration: ({ kind }, _, ancestors) => kind === "await using" && noteAwait(ancestors),
  });
  return { edits, isAsync };
}

function editsOf(statement: AnyNode): Edit[] {
  const { type, start, end } = statement;
  if (!/^(Import|Export)/.test(type)) return [];
  if (!("declaration" in statement) || !statement.declaration) return [{ start, end, text: ";" }];
  const keywords = { start, end: statement.declaration.start };
  if (exportsOf(statement)[0]?.[1] !== DEFAULT) return [{ ...keywords, text: ";" }];
  return [
    { ...keywords, text: `;const ${DEFAULT} = { default: ` },
    { start: statement.declaration.end, end, text: " }.default;" },
  ];
}

/** The exported names, each with its variable. */
function exportsOf(statement: AnyNode): (readonly [string, string])[] {
  if (statement.type === "ExportDefaultDeclaration") {
    const { declaration } = statement;
    return [["default", (declaration.type.endsWith("Declaration") && variablesOf(declaration)[0]) || DEFAULT]];
  }
  if (statement.type !== "ExportNamedDeclaration" || statement.source) return [];
  if (statement.declaration) return variablesOf(statement.declaration).map((name) => [name, name]);
  return statement.specifiers.map(({ exported, local }) => [nameOf(exported), nameOf(local)]);
}

function variablesOf(node: AnyNode | null | undefined): string[] {
  switch (node?.type) {
    case "Identifier":
      return [node.name];
    case "VariableDeclaration":
      return node.declarations.flatMap(variablesOf);
    case "VariableDeclarator":
    case "FunctionDeclaration":
    case "ClassDeclaration":
      return variablesOf(node.id);
    case "ObjectPattern":
      return node.properties.flatMap((property) =>
        variablesOf(property.type === "Property" ? property.value : property),
      );
    case "ArrayPattern":
      return node.elements.flatMap(variablesOf);
    case "AssignmentPattern":
      return variablesOf(node.left);
    case "RestElement":
      return variablesOf(node.argument);
    default:
      return [];
  }
}

function dependencyOf(statement: AnyNode): Dependency[] {
  if (!("source" in statement) || statement.source?.type !== "Literal") return [];
  const bare = { specifier: nameOf(statement.source), imports: [], exports: [] };
  if (statement.type === "ExportAllDeclaration")
    return [{ ...bare, exports: statement.exported ? [[nameOf(statement.exported), "*"]] : "all" }];
  if (statement.type === "ExportNamedDeclaration")
    return [{ ...bare, exports: statement.specifiers.map(({ exported, local }) => [nameOf(exported), nameOf(local)]) }];
  if (statement.type !== "ImportDeclaration") return [];
  const imports = statement.specifiers.map((each): [string, string] => {
    if (each.type === "ImportSpecifier") return [each.local.name, nameOf(each.imported)];
    return [each.local.name, each.type === "ImportDefaultSpecifier" ? "default" : "*"];
  });
  return [{ ...bare, imports }];
}

function nameOf(node: Identifier | Literal): string {
  return node.type === "Identifier" ? node.name : String(node.value);
}

function applyEdits(source: string, edits: readonly Edit[]): string {
  let [result, from] = ["", 0];
  for (const { start, end, text } of edits.toSorted((one, other) => one.start - other.start)) {
    result += source.slice(from, start) + text + source.slice(start, end).replaceAll(/[^\n]/g, "");
    from = end;
  }
  return result + source.slice(from);
}
