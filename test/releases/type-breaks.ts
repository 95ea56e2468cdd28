// Finds breaking changes between two releases' type declarations, using the TypeScript compiler's assignability check.
//
// An application reads the values that the library returns, so each current type must be assignable to the earlier one.
// It can also construct values of any exported type that is not a class, so for those the earlier type must be
// assignable to the current one too. Assignability misses two breaking changes, which are checked separately: a removed
// optional field, and a removed parameter.
import ts from "typescript";
import { pairExports, type TypePair } from "./type-pairs.ts";

/** Returns one line per breaking change, sorted. */
export function typeBreaks(texts: { readonly earlier: string; readonly later: string }): readonly string[] {
  const { checker, pairs, gone } = pairExports(texts);
  const breaks = pairs.flatMap((pair) => [
    ...assignabilityErrors(checker, pair),
    ...removedParts(checker, pair, new Set()),
  ]);
  return [...new Set([...gone.map((name) => `${name} is gone`), ...breaks])].sort();
}

/** Reports assignability errors per field and per union member, so that an allowed difference hides no other. */
function* assignabilityErrors(checker: ts.TypeChecker, { name, kind, earlier, later }: TypePair): Generator<string> {
  const isBuilt = kind === "type";
  if (!hasFields(checker, earlier) || !hasFields(checker, later)) {
    const unassignable = (from: ts.Type, to: ts.Type): readonly ts.Type[] =>
      casesOf(from).filter((each) => !checker.isTypeAssignableTo(each, to));
    for (const each of unassignable(later, earlier)) {
      yield isBuilt ? `${name} has the new case ${caseName(checker, each)}` : `${name} has another type`;
    }
    for (const each of isBuilt ? unassignable(earlier, later) : []) yield `${name} rejects ${caseName(checker, each)}`;
    return;
  }
  const earlierFields = fieldsOf(checker, earlier);
  for (const [field, { type, isOptional }] of fieldsOf(checker, later)) {
    const old = earlierFields.get(field);
    if (isBuilt && !isOptional && old?.isOptional !== false) yield `${name}.${field} is newly required`;
    if (old === undefined) continue;
    const read = old.isOptional ? checker.getNullableType(old.type, ts.TypeFlags.Undefined) : old.type;
    const isReadable = checker.isTypeAssignableTo(type, read);
    if (!isReadable || (isBuilt && !checker.isTypeAssignableTo(old.type, type)))
      yield `${name}.${field} has another type`;
  }
}

/** Reports removed fields and parameters, at any depth. */
function* removedParts(
  checker: ts.TypeChecker,
  { name, earlier, later }: Omit<TypePair, "kind">,
  seen: Set<ts.Type>,
): Generator<string> {
  const laterCases = casesOf(later).filter(({ flags }) => flags & ts.TypeFlags.StructuredType);
  for (const type of casesOf(earlier)) {
    if (laterCases.includes(type) || seen.has(type) || !(type.flags & ts.TypeFlags.StructuredType)) continue;
    seen.add(type);
    // A third-party generic type is compared only with the same type, by its type arguments.
    const comparable = laterCases.filter((each) => libraryOf(each) === libraryOf(type));
    if (comparable.length === 0) continue;
    const fitting = comparable.filter((each) => checker.isTypeAssignableTo(type, each));
    const counterparts = fitting.length > 0 ? fitting : comparable;
    for (const [part, old] of partsOf(checker, type)) {
      const found = counterparts.flatMap((each) => partsOf(checker, each).get(part) ?? []);
      if (found[0] === undefined) yield `${name}${part} is gone`;
      else yield* removedParts(checker, { name: name + part, earlier: old, later: found[0] }, seen);
    }
  }
}

/**
 * The types inside a type, by their paths: its own fields, its parameters and result, and the arguments of a library's
 * generic type.
 */
function partsOf(checker: ts.TypeChecker, type: ts.Type): ReadonlyMap<string, ts.Type> {
  const parts = new Map<string, ts.Type>();
  if (libraryOf(type) !== undefined || checker.isTupleType(type)) {
    const given = isReference(type) ? checker.getTypeArguments(type) : [];
    return new Map(given.map((argument, index) => [`<${index + 1}>`, argument]));
  }
  for (const field of checker.getPropertiesOfType(type)) {
    if (field.name === "prototype" || isOfLibrary(field)) continue;
    parts.set(`.${checker.symbolToString(field)}`, checker.getTypeOfSymbol(field));
  }
  for (const signature of type.getCallSignatures()) {
    for (const [index, parameter] of signature.parameters.entries()) {
      parts.set(`(parameter ${index + 1})`, checker.getTypeOfSymbol(parameter));
    }
    parts.set("()", signature.getReturnType());
  }
  return parts;
}

function fieldsOf(
  checker: ts.TypeChecker,
  type: ts.Type,
): ReadonlyMap<string, { readonly type: ts.Type; readonly isOptional: boolean }> {
  const fields = checker.getPropertiesOfType(type).filter(({ name }) => name !== "prototype");
  return new Map(
    fields.map((field) => [
      checker.symbolToString(field),
      { type: checker.getTypeOfSymbol(field), isOptional: (field.flags & ts.SymbolFlags.Optional) !== 0 },
    ]),
  );
}

/** Whether a type consists of named fields only. */
function hasFields(checker: ts.TypeChecker, type: ts.Type): boolean {
  const isObject = (type.flags & (ts.TypeFlags.Object | ts.TypeFlags.Intersection)) !== 0;
  const hasMore = type.getCallSignatures().length > 0 || checker.getIndexInfosOfType(type).length > 0;
  return isObject && !hasMore && libraryOf(type) === undefined;
}

/** The interface or class of a library that a type is an instance of, if any. */
function libraryOf({ symbol }: { readonly symbol?: ts.Symbol }): ts.Symbol | undefined {
  const isNamed = symbol !== undefined && (symbol.flags & (ts.SymbolFlags.Interface | ts.SymbolFlags.Class)) !== 0;
  return isNamed && isOfLibrary(symbol) ? symbol : undefined;
}

function isOfLibrary({ declarations }: ts.Symbol): boolean {
  return declarations?.[0]?.getSourceFile().fileName.includes("/node_modules/") ?? false;
}

function isReference(type: ts.Type): type is ts.TypeReference {
  return "target" in type && "objectFlags" in type && (Number(type.objectFlags) & ts.ObjectFlags.Reference) !== 0;
}

function casesOf(type: ts.Type): readonly ts.Type[] {
  return type.isUnion() ? type.types : [type];
}

/** Names a union member by its discriminant, if it has one. */
function caseName(checker: ts.TypeChecker, type: ts.Type): string {
  const fields = hasFields(checker, type) ? [...fieldsOf(checker, type).values()] : [];
  return checker.typeToString(fields.find((field) => field.type.isStringLiteral())?.type ?? type);
}
