// Injects many bugs into one copy of the source, behind a switch that selects one of them ("mutant schemata").
//
// Most bugs are found within three seeds, but a new worker needs several times longer to load and optimize the
// simulator than to run those. With a switch, one worker tests all of them. Each patched function gets one body per
// bug:
//
//   function isQuorum(votes) {
//     if (globalThis.keelsonPlantedBug === 17) { the body with the patches of bug 17 }
//     else { the body as it is }
//   }
//
// A patch outside a function's body, such as that of a constant or an import, can't be switched.
import { isDeepStrictEqual } from "node:util";
import ts from "typescript";
import { patchText, readSource } from "./patched-modules.ts";
import { type Mutation, type Patch, SWITCH } from "./planted-bug.ts";

/** Patches that contain several mutations. */
export interface SwitchedPatches {
  readonly patches: readonly Patch[];
  /** The position of the switch that selects each mutation. Those that can't be switched are missing. */
  readonly positions: ReadonlyMap<Mutation, number>;
}

/** A source file, split at the bodies of its outermost functions. `around` has one more element than `bodies`. */
interface Outline {
  readonly around: readonly string[];
  /** The function bodies. The expression body of an arrow function is converted to a block. */
  readonly bodies: readonly string[];
}

/** Combines the mutations that change only bodies of functions. Throws if a patch doesn't apply. */
export function behindSwitch(mutations: readonly Mutation[], read = readSource): SwitchedPatches {
  const filesOf = ({ patches }: Mutation) => patches.map(({ file }) => file);
  const originals = [...new Set(mutations.flatMap(filesOf))].map((file) => {
    const text = read(file);
    return { file, text, outline: outlineOf(text), variants: new Map<number, Outline>() };
  });
  const positions = new Map<Mutation, number>();
  for (const [position, mutation] of mutations.entries()) {
    const changes = originals
      .filter(({ file }) => filesOf(mutation).includes(file))
      .map((original) => ({ original, patched: outlineOf(patchText(original.file, original.text, mutation.patches)) }));
    if (!changes.every(({ original, patched }) => isDeepStrictEqual(original.outline.around, patched.around))) continue;
    for (const { original, patched } of changes) original.variants.set(position, patched);
    positions.set(mutation, position);
  }
  const patches = originals.map(({ file, text, outline, variants }) => ({
    file,
    find: text,
    replace: combine(outline, variants),
  }));
  return { patches, positions };
}

function outlineOf(text: string): Outline {
  const source = ts.createSourceFile("source.ts", text, ts.ScriptTarget.Latest);
  const around: string[] = [];
  const bodies: string[] = [];
  let end = 0;
  const visit = (node: ts.Node): void => {
    const body = ts.isFunctionLike(node) && "body" in node ? node.body : undefined;
    if (body === undefined) return ts.forEachChild(node, visit);
    around.push(text.slice(end, body.getStart(source)));
    bodies.push(ts.isBlock(body) ? body.getText(source) : `{ return ${body.getText(source)}; }`);
    end = body.end;
  };
  visit(source);
  return { around: [...around, text.slice(end)], bodies };
}

function combine({ around, bodies }: Outline, variants: ReadonlyMap<number, Outline>): string {
  const switched = bodies.map((body, at) => {
    const branches = [...variants]
      .filter(([, variant]) => variant.bodies[at] !== body)
      .map(([position, variant]) => `if (globalThis.${SWITCH} === ${position}) ${variant.bodies[at]} else `);
    return branches.length === 0 ? body : `{ ${branches.join("")}${body} }`;
  });
  return around.map((text, at) => text + (switched[at] ?? "")).join("");
}
