// Pairs each export of an earlier release with the current one, in a single ts.Program so that they are comparable.
//
// An old program that names `Connection` gets today's class. So the earlier declarations are rewritten to refer to
// today's exported types, and each difference shows once, at the export that has it:
//
//   export class Lock$earlier { ... connection: Connection ... }
//   import { Lock } from "later"; export { Lock };
//   export type Lock$type = [Lock$earlier, Lock];
import ts from "typescript";
import { isEntryPoint, modulesOf, programOf } from "./declarations.ts";

/** An export of both releases. Programs can build values of a plain "type", but not instances of a class. */
export interface TypePair {
  readonly name: string;
  readonly kind: "value" | "instance" | "type";
  readonly earlier: ts.Type;
  readonly later: ts.Type;
}

export interface PairedExports {
  readonly checker: ts.TypeChecker;
  readonly pairs: readonly TypePair[];
  /** The earlier exports that have no counterpart. */
  readonly gone: readonly string[];
}

/** A replacement of the text between two positions. */
interface Edit {
  readonly from: number;
  readonly to: number;
  readonly text: string;
}

interface Export {
  readonly entry: string;
  readonly name: string;
  readonly symbol: ts.Symbol;
}

/**
 * Pairs the exports of two texts of declarations. Throws if a text doesn't compile: its types would be `any`, which
 * fits everything.
 */
export function pairExports(texts: { readonly earlier: string; readonly later: string }): PairedExports {
  const errors = [texts.earlier, texts.later].flatMap(errorsIn);
  if (errors.length > 0) throw new Error(`the declarations don't compile: ${errors.join("; ")}`);
  const [earlier, later] = [structural(texts.earlier, "earlier"), structural(texts.later, "later")];
  const [earlierExports, laterExports] = [exportsOf(earlier), exportsOf(later)];
  const isKept = ([key, { symbol }]: readonly [string, Export]): boolean => {
    const flags = laterExports.get(key)?.symbol.flags ?? 0;
    return [ts.SymbolFlags.Value, ts.SymbolFlags.Type].every((meaning) => !(symbol.flags & meaning) || flags & meaning);
  };
  const kept = [...earlierExports].filter(isKept).map(([, exported]) => exported);
  const edits = [...new Map(kept.map((exported) => [exported.symbol, exported])).values()].flatMap(pairingEdits);
  const program = programOf({ "earlier.d.ts": edited(earlier, edits), "later.d.ts": later });
  const gone = [...earlierExports].filter((entry) => !isKept(entry)).map(([key]) => key);
  return { checker: program.getTypeChecker(), pairs: pairsIn(program), gone };
}

function errorsIn(text: string): readonly string[] {
  const program = programOf({ "declarations.d.ts": text });
  const diagnostics = program.getSemanticDiagnostics(firstFileOf(program));
  return diagnostics.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, " "));
}

function firstFileOf(program: ts.Program): ts.SourceFile | undefined {
  return program.getSourceFile(program.getRootFileNames()[0] ?? "");
}

/**
 * Rewrites the declarations so that they are compared strictly and structurally, and renames their modules to `side`.
 * Private members are removed, because they would make two copies of a class incompatible. Methods and constructors
 * become properties, because TypeScript compares method parameters bivariantly.
 */
function structural(text: string, side: string): string {
  const file = ts.createSourceFile("", text.replaceAll('"keelson', `"${side}`), ts.ScriptTarget.Latest, true);
  const rewrite = (node: ts.Node): string => {
    const edits: Edit[] = [];
    const start = node.getStart();
    ts.forEachChild(node, (child) => {
      edits.push({ from: child.getStart() - start, to: child.end - start, text: rewrite(child) });
    });
    if (!ts.isClassElement(node) && !ts.isTypeElement(node)) return edited(node.getText(), edits);
    const isHidden = ts.getCombinedModifierFlags(node) & ts.ModifierFlags.NonPublicAccessibilityModifier;
    if (isHidden || node.name?.getText() === "#private") return "";
    return isMethod(node) ? fieldOf(node, rewrite) : edited(node.getText(), edits);
  };
  return file.statements.map(rewrite).join("\n");
}

type Method = ts.MethodDeclaration | ts.MethodSignature | ts.ConstructorDeclaration;

function isMethod(node: ts.Node): node is Method {
  return ts.isMethodDeclaration(node) || ts.isMethodSignature(node) || ts.isConstructorDeclaration(node);
}

/** Converts a method and all its overloads into one property. Returns "" for every overload but the first. */
function fieldOf(method: Method, rewrite: (node: ts.Node) => string): string {
  const nameOf = (each: Method): string => {
    if (ts.isConstructorDeclaration(each)) return "static new";
    const isStatic = ts.getCombinedModifierFlags(each) & ts.ModifierFlags.Static;
    return `${isStatic ? "static " : ""}${each.name.getText()}${each.questionToken === undefined ? "" : "?"}`;
  };
  const overloads: Method[] = [];
  ts.forEachChild(method.parent, (sibling) => {
    if (isMethod(sibling) && nameOf(sibling) === nameOf(method)) overloads.push(sibling);
  });
  if (overloads[0] !== method) return "";
  const signatures = overloads.map(({ typeParameters, parameters, type, parent }) => {
    const generics = type === undefined && ts.isClassLike(parent) ? parent.typeParameters : typeParameters;
    return `${angled(generics?.map(rewrite))}(${parameters.map(rewrite).join(", ")}): ${type ? rewrite(type) : "void"};`;
  });
  return `${nameOf(method)}: { ${signatures.join(" ")} };`;
}

function angled(parts: readonly string[] | undefined): string {
  return parts === undefined ? "" : `<${parts.join(", ")}>`;
}

/** The exports of all entry points, by names such as "keelson/raft RaftNode" and "keelson raft.RaftNode". */
function exportsOf(text: string): ReadonlyMap<string, Export> {
  const program = programOf({ "declarations.d.ts": text });
  const checker = program.getTypeChecker();
  const exportsBelow = (module: ts.Symbol | undefined, entry: string, prefix: string): readonly Export[] =>
    (module === undefined ? [] : checker.getExportsOfModule(module)).flatMap((exported) => {
      const symbol = exported.flags & ts.SymbolFlags.Alias ? checker.getAliasedSymbol(exported) : exported;
      const name = prefix + exported.name;
      return symbol.flags & ts.SymbolFlags.ValueModule
        ? exportsBelow(symbol, entry, `${name}.`)
        : [{ entry, name, symbol }];
    });
  const entryPoints = modulesOf(firstFileOf(program)).filter(isEntryPoint);
  const all = entryPoints.flatMap(({ name }) =>
    exportsBelow(checker.getSymbolAtLocation(name), name.text.replace(/^\w+/, ""), ""),
  );
  return new Map(all.map((exported) => [`keelson${exported.entry} ${exported.name}`, exported]));
}

/**
 * Returns edits that declare an export's type pairs after it. References to a type are redirected to the current one.
 */
function pairingEdits({ entry, name, symbol }: Export): readonly Edit[] {
  const declaration = symbol.declarations?.[0];
  const own = declaration && ts.getNameOfDeclaration(declaration);
  if (declaration === undefined || own === undefined) throw new Error(`${name} has no declaration`);
  const pair = (kind: TypePair["kind"], types: string, parameters = ""): string =>
    `export type ${symbol.name}$${kind}${parameters} = [${types}, "keelson${entry} ${name}"];\n`;
  const { end } = ts.findAncestor(declaration, ({ parent }) => ts.isModuleBlock(parent)) ?? declaration;
  const today = `typeof import("later${entry}").${name}`;
  if (!(symbol.flags & ts.SymbolFlags.Type))
    return [{ from: end, to: end, text: pair("value", `typeof ${symbol.name}, ${today}`) }];
  const generics =
    ts.isClassLike(declaration) || ts.isInterfaceDeclaration(declaration) || ts.isTypeAliasDeclaration(declaration)
      ? declaration.typeParameters
      : undefined;
  const given = angled(generics?.map((parameter) => parameter.name.text));
  const isClass = ts.isClassLike(declaration);
  const text = [
    `import { ${name} as ${symbol.name} } from "later${entry}"; export { ${symbol.name} };\n`,
    pair(
      isClass ? "instance" : "type",
      `${symbol.name}$earlier${given}, ${symbol.name}${given}`,
      angled(generics?.map((parameter) => parameter.getText())),
    ),
    isClass ? pair("value", `typeof ${symbol.name}$earlier, ${today}`) : "",
  ].join("");
  return [
    { from: own.end, to: own.end, text: "$earlier" },
    { from: end, to: end, text },
  ];
}

function pairsIn(program: ts.Program): readonly TypePair[] {
  const checker = program.getTypeChecker();
  const statements = modulesOf(firstFileOf(program)).flatMap(({ body }) =>
    body && ts.isModuleBlock(body) ? body.statements : [],
  );
  return statements.filter(ts.isTypeAliasDeclaration).flatMap(({ name, type }) => {
    const kind = (["value", "instance", "type"] as const).find((each) => name.text.endsWith(`$${each}`));
    if (kind === undefined || !ts.isTupleTypeNode(type)) return [];
    const [earlier, later, label] = type.elements.map((element) => checker.getTypeFromTypeNode(element));
    return earlier && later && label?.isStringLiteral() ? [{ name: label.value, kind, earlier, later }] : [];
  });
}

function edited(text: string, edits: readonly Edit[]): string {
  let [result, at] = ["", 0];
  for (const { from, to, text: replacement } of edits.toSorted((left, right) => left.from - right.from)) {
    result += text.slice(at, from) + replacement;
    at = to;
  }
  return result + text.slice(at);
}
