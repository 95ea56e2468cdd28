// Describes the client's public API in Markdown, from its declarations and doc comments. reference-pages.ts puts the
// result into the manual.
//
// A new method, option or exported function appears automatically. A new class needs a line in OBJECTS. Declarations
// that are marked as internal are omitted.
import assert from "node:assert/strict";
import path from "node:path";
import ts from "typescript";

const CLIENT_FOLDER = path.resolve(import.meta.dirname, "../src/client");

/** The exports that have a section of their own, in the order of the page, each with the usual name of an instance. */
const OBJECTS: Readonly<Record<string, string>> = {
  Client: "client",
  TlsOptions: "tls",
  KeyValue: "kv",
  Lock: "lock",
  Turn: "turn",
  Leadership: "leadership",
  KeptLease: "lease",
  Watcher: "watcher",
  Live: "live",
  ClientTransaction: "tx",
  Txn: "txn",
  compare: "compare",
  op: "op",
  ClusterCalls: "client.cluster",
  MaintenanceCalls: "client.maintenance",
  AuthCalls: "client.auth",
  Connection: "client.connection",
};

const COMPILER_OPTIONS: ts.CompilerOptions = {
  target: ts.ScriptTarget.ES2025,
  lib: ["lib.es2025.d.ts"],
  module: ts.ModuleKind.NodeNext,
  moduleResolution: ts.ModuleResolutionKind.NodeNext,
  allowImportingTsExtensions: true,
  noEmit: true,
  strict: true,
};

const PRINTER = ts.createPrinter({ removeComments: true });

type TypeDeclaration = ts.InterfaceDeclaration | ts.TypeAliasDeclaration | ts.ClassDeclaration;

/** A public property, method or option. */
interface Member {
  readonly name: string;
  readonly symbol: ts.Symbol;
  readonly declaration: ts.Declaration;
}

/** Returns the headings, paragraphs and lists of the reference. Throws if a method has no doc comment. */
export function clientReference(): string[] {
  const entryFile = path.join(CLIENT_FOLDER, "index.ts");
  const program = ts.createProgram([entryFile], COMPILER_OPTIONS);
  const checker = program.getTypeChecker();
  const source = program.getSourceFile(entryFile) ?? assert.fail(`cannot read ${entryFile}`);
  const entryModule = checker.getSymbolAtLocation(source) ?? assert.fail(`${entryFile} is not a module`);
  return new ApiListing(checker, checker.getExportsOfModule(entryModule)).paragraphs();
}

/** Returns a doc comment without its comment markers, or an empty string if the node has none. */
export function docstringOf(node: ts.Node): string {
  const comment = ts.getJSDocCommentsAndTags(node).find(ts.isJSDoc)?.getText() ?? "";
  return comment
    .slice(3, -2)
    .replaceAll(/^ *\* ?/gm, "")
    .trim();
}

class ApiListing {
  readonly #checker: ts.TypeChecker;
  readonly #exports: ReadonlyMap<string, ts.Symbol>;
  /** For each option that has been described, the method that has the description. */
  readonly #describedAt = new Map<ts.Declaration, string>();
  /** The client's own types that the listing has mentioned so far. */
  readonly #mentionedTypes = new Set<TypeDeclaration>();

  constructor(checker: ts.TypeChecker, exported: readonly ts.Symbol[]) {
    this.#checker = checker;
    this.#exports = new Map(exported.map((symbol) => [symbol.name, this.#resolve(symbol)]));
  }

  paragraphs(): string[] {
    const objects = Object.entries(OBJECTS).flatMap(([name, instance]) => this.#objectSection(name, instance));
    const functions = [...this.#exports].flatMap(([name, symbol]) => this.#overloadItems(name, symbol));
    const functionSection = functions.length === 0 ? [] : ["### Functions", functions.join("\n")];
    return [...objects, ...functionSection, "### Other types", this.#typeItems().join("\n")];
  }

  #objectSection(name: string, instance: string): string[] {
    const symbol = this.#exports.get(name) ?? assert.fail(`the client does not export ${name}`);
    const declaration = symbol.declarations?.[0] ?? assert.fail(`${name} has no declaration`);
    const type = ts.isVariableDeclaration(declaration)
      ? this.#checker.getTypeOfSymbol(symbol)
      : this.#checker.getDeclaredTypeOfSymbol(symbol);
    // Applications get all other objects from a client.
    const constructors = name === "Client" ? this.#checker.getTypeOfSymbol(symbol).getConstructSignatures() : [];
    const items = [
      ...constructors.map((signature) => this.#callItem(`new ${name}`, signature.getDeclaration())),
      ...this.#membersOf(type).flatMap((member) => this.#memberItems(instance, member)),
    ];
    return [`### ${name}`, summaryOf(declaration), items.join("\n")].filter((paragraph) => paragraph !== "");
  }

  #memberItems(instance: string, member: Member): string[] {
    const overloads = this.#overloadItems(`${instance}.${member.name}`, member.symbol);
    if (overloads.length > 0) return overloads;
    return [listItem(`${instance}.${this.#propertyText(member)}`, descriptionOf(member.declaration))];
  }

  /** Returns an item for each public overload, or no items if the symbol is not a function. */
  #overloadItems(name: string, symbol: ts.Symbol): string[] {
    const signatures = this.#checker.getTypeOfSymbol(symbol).getCallSignatures();
    const declarations = signatures.map((signature) => signature.getDeclaration());
    return declarations.filter(isPublic).map((declaration) => this.#callItem(name, declaration));
  }

  /** Returns the signature, the summary, and a nested list of the options. */
  #callItem(name: string, call: ts.SignatureDeclaration): string {
    const summary = summaryOf(call);
    assert.notEqual(summary, "", `${name} needs a doc comment that begins with a sentence`);
    // A rest parameter of the type never[] exists only to reject surplus arguments.
    const parameters = call.parameters.filter(({ type }) => type?.getText() !== "readonly never[]");
    const generics = call.typeParameters ? `<${call.typeParameters.map(printNode).join(", ")}>` : "";
    const list = parameters.map((parameter) => this.#parameterText(parameter)).join(", ");
    const result = call.type ? `: ${this.#typeText(call.type)}` : "";
    const options = parameters.flatMap((parameter) => this.#optionsOf(parameter));
    const item = listItem(`${name}${generics}(${list})${result}`, summary);
    return [item, ...this.#optionItems(name, options)].join("\n  ");
  }

  #parameterText(parameter: ts.ParameterDeclaration): string {
    const mark = parameter.questionToken || parameter.initializer ? "?" : "";
    const options = this.#optionsOf(parameter);
    if (options.length > 0) return `{ ${options.map(({ name }) => name).join(", ")} }${mark}`;
    const dots = parameter.dotDotDotToken ? "..." : "";
    return `${dots}${parameter.name.getText()}${mark}: ${this.#typeTextOf(parameter)}`;
  }

  /** Returns no options unless the parameter is named `options` or is destructured. */
  #optionsOf(parameter: ts.ParameterDeclaration): Member[] {
    const isOptions = ts.isObjectBindingPattern(parameter.name) || parameter.name.getText() === "options";
    if (!isOptions) return [];
    const type = this.#checker.getTypeAtLocation(parameter);
    const alternatives = type.isUnion() ? type.types : [type];
    return alternatives.flatMap((alternative) => this.#membersOf(alternative));
  }

  /** Describes each option at the first method that accepts it. Later methods refer to that method. */
  #optionItems(method: string, options: readonly Member[]): string[] {
    const items: string[] = [];
    const references = new Set<string>();
    for (const option of options) {
      const { declaration } = option;
      const describedAt = this.#describedAt.get(declaration);
      if (describedAt === undefined) {
        this.#describedAt.set(declaration, method);
        items.push(listItem(this.#propertyText(option), descriptionOf(declaration), ": "));
      } else if (describedAt !== method && !isCommonSignal(declaration)) {
        references.add(`\`${describedAt}\``);
      }
    }
    if (references.size === 0) return items;
    const subject = items.length === 0 ? "The options" : "The other options";
    return [...items, `- ${subject} are described at ${[...references].join(" and ")}.`];
  }

  /** Defines the mentioned types that have no section, in alphabetical order. */
  #typeItems(): string[] {
    const items = new Map<string, string>();
    // A definition can mention further types. The loop also visits those, because they are appended to the set.
    for (const declaration of this.#mentionedTypes) {
      const name = declaration.name?.text ?? assert.fail("a mentioned type has no name");
      if (Object.hasOwn(OBJECTS, name)) continue;
      const generics = declaration.typeParameters ? `<${declaration.typeParameters.map(printNode).join(", ")}>` : "";
      const definition = this.#definitionOf(name, declaration);
      items.set(name, listItem(`${name}${generics} = ${definition}`, descriptionOf(declaration)));
    }
    return [...items].sort(([a], [b]) => a.localeCompare(b, "en")).map(([, item]) => item);
  }

  #definitionOf(name: string, declaration: TypeDeclaration): string {
    if (ts.isTypeAliasDeclaration(declaration)) return this.#typeText(declaration.type);
    const members = this.#membersOf(this.#checker.getTypeAtLocation(declaration));
    const hasMethods = members.some(({ symbol }) => (symbol.flags & ts.SymbolFlags.Method) !== 0);
    assert.ok(!hasMethods, `${name} has methods, so add it to OBJECTS in scripts/client-reference.ts`);
    return `{ ${members.map((member) => this.#propertyText(member)).join("; ")} }`;
  }

  /** Returns the public members, including inherited ones. Omits `#private` names, and keys that are symbols. */
  #membersOf(type: ts.Type): Member[] {
    return this.#checker.getPropertiesOfType(type).flatMap((symbol) => {
      const declaration = symbol.declarations?.[0];
      if (declaration === undefined || !isPublic(declaration)) return [];
      const name = ts.getNameOfDeclaration(declaration);
      return name !== undefined && ts.isIdentifier(name) ? [{ name: name.text, symbol, declaration }] : [];
    });
  }

  #propertyText({ name, symbol, declaration }: Member): string {
    const type = this.#typeTextOf(declaration);
    const isOptional = (symbol.flags & ts.SymbolFlags.Optional) !== 0;
    return isOptional ? `${name}?: ${type.replace(/ \| undefined$/, "")}` : `${name}: ${type}`;
  }

  /** Returns the type of a property or a parameter as it is written in the source, or else as it is inferred. */
  #typeTextOf(node: ts.Declaration): string {
    const canBeAnnotated =
      ts.isPropertySignature(node) || ts.isPropertyDeclaration(node) || ts.isGetAccessor(node) || ts.isParameter(node);
    if (canBeAnnotated && node.type !== undefined) return this.#typeText(node.type);
    return this.#checker.typeToString(this.#checker.getTypeAtLocation(node));
  }

  #typeText(type: ts.TypeNode): string {
    this.#recordMentionedTypes(type);
    return printNode(type);
  }

  #recordMentionedTypes(node: ts.Node): void {
    const symbol = ts.isTypeReferenceNode(node) ? this.#checker.getSymbolAtLocation(node.typeName) : undefined;
    const declaration = symbol && this.#resolve(symbol).declarations?.find(isTypeDeclaration);
    if (declaration !== undefined && isPublic(declaration)) this.#mentionedTypes.add(declaration);
    ts.forEachChild(node, (child) => this.#recordMentionedTypes(child));
  }

  /** Follows imports and re-exports to the symbol that they stand for. */
  #resolve(symbol: ts.Symbol): ts.Symbol {
    const isAlias = (symbol.flags & ts.SymbolFlags.Alias) !== 0;
    return isAlias ? this.#checker.getAliasedSymbol(symbol) : symbol;
  }
}

/** Whether the declaration belongs to the client, and is meant for applications. */
function isPublic(declaration: ts.Declaration): boolean {
  const isInClient = declaration.getSourceFile().fileName.startsWith(`${CLIENT_FOLDER}/`);
  const isPrivate = (ts.getCombinedModifierFlags(declaration) & ts.ModifierFlags.NonPublicAccessibilityModifier) !== 0;
  return isInClient && !isPrivate && !docstringOf(declaration).includes("@internal");
}

function isTypeDeclaration(node: ts.Node): node is TypeDeclaration {
  return ts.isInterfaceDeclaration(node) || ts.isTypeAliasDeclaration(node) || ts.isClassDeclaration(node);
}

/** Whether this is the `signal` option that most methods share. Referring to its description each time is noise. */
function isCommonSignal({ parent }: ts.Declaration): boolean {
  return ts.isInterfaceDeclaration(parent) && parent.name.text === "Cancellable";
}

/** Returns the part of a doc comment that precedes its tags, on one line. */
function descriptionOf(node: ts.Node): string {
  const [description = ""] = docstringOf(node).split(/^@/m);
  return description.replaceAll(/\s+/g, " ").trim();
}

/** Returns the first sentence of a doc comment, or an empty string. */
function summaryOf(node: ts.Node): string {
  return /^.*?\.(?= |$)/.exec(descriptionOf(node))?.[0] ?? "";
}

/** Prints source code on one line, without comments or the `readonly` of properties. */
function printNode(node: ts.Node): string {
  return PRINTER.printNode(ts.EmitHint.Unspecified, node, node.getSourceFile())
    .replaceAll(/\s+/g, " ")
    .replaceAll(/readonly (?=\w+\??:)/g, "")
    .replaceAll("; }", " }");
}

function listItem(code: string, description: string, separator = "<br>"): string {
  return description === "" ? `- \`${code}\`` : `- \`${code}\`${separator}${description}`;
}
