// Extracts a checkout's public type declarations into one text, keeping only those that its exports refer to.
//
// The text has one `declare module` block for each source file, and one for each entry point:
//
//   declare module "keelson/checker" { export * from "keelson:checker/index"; }
//   declare module "keelson:checker/check" { export const DEFAULT_STEPS_MAX = 50000000; ... }
import { readFileSync } from "node:fs";
import path from "node:path";
import ts from "typescript";
import { ROOT } from "../support/repository.ts";

/** The options of a strict program that uses the package. */
const COMPILER_OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2024,
  lib: ["lib.es2024.d.ts", "lib.esnext.disposable.d.ts"],
  module: ts.ModuleKind.Preserve,
  moduleResolution: ts.ModuleResolutionKind.Bundler,
  typeRoots: [path.join(ROOT, "node_modules", "@types")],
  types: ["node"],
  strict: true,
  exactOptionalPropertyTypes: true,
  allowImportingTsExtensions: true,
};

/** A cache of parsed library files, which account for most of the time to create a ts.Program. */
const parsed = new Map<string, ts.SourceFile | undefined>();

/** Creates a ts.Program from in-memory files. Their imports resolve as if the files were in this directory. */
export function programOf(texts: Readonly<Record<string, string>>): ts.Program {
  const files = new Map(Object.entries(texts).map(([name, text]) => [path.join(import.meta.dirname, name), text]));
  const host = ts.createCompilerHost(COMPILER_OPTIONS, true);
  const getSourceFile: ts.CompilerHost["getSourceFile"] = (file, version) => {
    const text = files.get(file);
    if (text !== undefined) return ts.createSourceFile(file, text, version, true);
    if (!parsed.has(file)) parsed.set(file, host.getSourceFile(file, version));
    return parsed.get(file);
  };
  return ts.createProgram([...files.keys()], { ...COMPILER_OPTIONS, noEmit: true }, { ...host, getSourceFile });
}

/** Maps the import name of each entry point to its source file, relative to src/ and without the extension. */
export function entryPointsOf(checkout: string): ReadonlyMap<string, string> {
  const { exports } = JSON.parse(readFileSync(path.join(checkout, "package.json"), "utf8"));
  const entries = Object.entries<{ readonly types?: string }>(exports).flatMap(([entry, { types }]) =>
    types === undefined
      ? []
      : [[path.posix.join("keelson", entry), types.replace(/^\.\/dist\/|\.d\.ts$/g, "")] as const],
  );
  return new Map(entries);
}

/** The declarations of a checkout. */
export function declarationsOf(checkout: string): string {
  const entries = entryPointsOf(checkout);
  const source = path.join(checkout, "src");
  const roots = [...entries.values()].map((file) => path.join(source, `${file}.ts`));
  const options = { declaration: true, emitDeclarationOnly: true, removeComments: true, noCheck: true };
  const modules = [...entries].map(([entry, file]) => moduleOf(entry, `export * from "keelson:${file}";\n`));
  ts.createProgram(roots, { ...COMPILER_OPTIONS, ...options }).emit(undefined, (file, text) => {
    const name = path.relative(source, file).replace(/\.d\.ts$/, "");
    const absolute = (_: string, relative: string): string => `"keelson:${path.posix.join(name, "..", relative)}"`;
    const body = text.replaceAll(/"(\.\.?\/[^"]*)\.ts"/g, absolute).replaceAll(/^(export )?declare /gm, "$1");
    modules.push(moduleOf(`keelson:${name}`, body));
  });
  return withoutUnused(modules.sort().join(""));
}

function moduleOf(name: string, body: string): string {
  return `declare module "${name}" {\n${body}}\n`;
}

/** The `declare module` blocks of a text of declarations. */
export function modulesOf(file: ts.SourceFile | undefined): readonly ts.ModuleDeclaration[] {
  return file?.statements.filter(ts.isModuleDeclaration) ?? [];
}

/** Whether this module is a public entry point. */
export function isEntryPoint({ name }: ts.ModuleDeclaration): boolean {
  return !name.text.includes(":");
}

/** Drops the declarations, imports and modules that no entry point reaches. */
function withoutUnused(text: string): string {
  const program = programOf({ "all.d.ts": text });
  const modules = modulesOf(program.getSourceFile(program.getRootFileNames()[0] ?? ""));
  const used = reachableNodes(program.getTypeChecker(), modules);
  const printed = modules.map((module) => {
    const statements = module.body !== undefined && ts.isModuleBlock(module.body) ? module.body.statements : [];
    return { name: module.name.text, lines: statements.flatMap((statement) => usedPartOf(statement, used)) };
  });
  const kept = printed.filter(({ lines }) => lines.length > 0);
  const names = new Set(kept.map(({ name }) => name));
  const leadsNowhere = (line: string): boolean =>
    line.startsWith("export * from") && !names.has(line.split('"')[1] ?? "");
  // Without `export {}`, a module block exports all its declarations.
  const bodyOf = (lines: readonly string[]): string =>
    `${lines.filter((line) => !leadsNowhere(line)).join("\n")}\nexport {};\n`;
  return kept.map(({ name, lines }) => moduleOf(name, bodyOf(lines))).join("");
}

/** The declarations, and the names in imports and exports, that the entry points' exports refer to. */
function reachableNodes(checker: ts.TypeChecker, modules: readonly ts.ModuleDeclaration[]): ReadonlySet<ts.Node> {
  const used = new Set<ts.Node>();
  const useExports = (module: ts.Symbol | undefined): void => {
    for (const exported of module === undefined ? [] : checker.getExportsOfModule(module)) use(exported);
  };
  const use = (symbol: ts.Symbol | undefined): void => {
    if (symbol === undefined) return;
    for (const declaration of symbol.declarations ?? []) {
      if (used.has(declaration) || declaration.getSourceFile() !== modules[0]?.getSourceFile()) continue;
      used.add(declaration);
      if (symbol.flags & ts.SymbolFlags.Alias) use(checker.getImmediateAliasedSymbol(symbol));
      else if (ts.isModuleDeclaration(declaration)) useExports(symbol);
      else visit(declaration);
    }
  };
  const visit = (node: ts.Node): void => {
    if (ts.isIdentifier(node)) use(checker.getSymbolAtLocation(node));
    else ts.forEachChild(node, visit);
  };
  for (const { name } of modules.filter(isEntryPoint)) useExports(checker.getSymbolAtLocation(name));
  return used;
}

/** The text of a statement without its unused names; none if nothing of it is used. */
function usedPartOf(statement: ts.Statement, used: ReadonlySet<ts.Node>): readonly string[] {
  const text = statement.getText();
  if (ts.isVariableStatement(statement)) {
    return statement.declarationList.declarations.some((declaration) => used.has(declaration)) ? [text] : [];
  }
  if (!ts.isImportDeclaration(statement) && !ts.isExportDeclaration(statement))
    return used.has(statement) ? [text] : [];
  const names = ts.isImportDeclaration(statement) ? statement.importClause?.namedBindings : statement.exportClause;
  if (names === undefined)
    return ts.isExportDeclaration(statement) || used.has(statement.importClause ?? statement) ? [text] : [];
  if (!("elements" in names)) return used.has(names) ? [text] : [];
  const kept = [...names.elements].filter((element) => used.has(element)).map((element) => element.getText());
  return kept.length === 0 ? [] : [text.replace(names.getText(), `{ ${kept.join(", ")} }`)];
}
