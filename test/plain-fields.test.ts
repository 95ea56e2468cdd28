// The bundler renames private fields by a regular expression. TypeScript's parser says whether that is right for the sources as they are.
import assert from "node:assert/strict";
import { globSync, readFileSync } from "node:fs";
import path from "node:path";
import test from "node:test";
import ts from "typescript";
// @ts-expect-error: the bundler is plain JavaScript
import { hasPlainFields, withPlainFields } from "../scripts/bundle/plain-fields.mjs";

const src = path.resolve(import.meta.dirname, "../src");
const sources = globSync("**/*.ts", { cwd: src })
  .filter((file) => hasPlainFields(file) && !file.endsWith(".test.ts"))
  .map((file) => ts.createSourceFile(file, readFileSync(path.join(src, file), "utf8"), ts.ScriptTarget.Latest));

function nodesOf<Node extends ts.Node>(root: ts.Node, is: (node: ts.Node) => node is Node): Node[] {
  const found: Node[] = [];
  const visit = (node: ts.Node): void => {
    if (is(node)) found.push(node);
    ts.forEachChild(node, visit);
  };
  visit(root);
  return found;
}

const withoutComments = (text: string): string => text.replaceAll(/^ *(?:\/\/|\/\*\*|\* ).*$/gm, "");

test("every private name is renamed, and nothing else", () => {
  assert.ok(sources.length > 200, `${sources.length} files`);
  for (const source of sources) {
    const expected = source.text.split("");
    for (const name of nodesOf(source, ts.isPrivateIdentifier)) expected[name.getStart(source)] = "$";
    assert.equal(withoutComments(withPlainFields(source.text)), withoutComments(expected.join("")), source.fileName);
  }
});

test("no class has a private name that one of its ancestors has", () => {
  const classes = sources.flatMap((source) =>
    nodesOf(source, ts.isClassDeclaration).map((declared) => ({
      name: declared.name?.text,
      parent: /^extends (\w+)/.exec(declared.heritageClauses?.[0]?.getText(source) ?? "")?.[1],
      fields: nodesOf(declared, ts.isPrivateIdentifier).map(({ text }) => text),
    })),
  );
  const inheritedBy = (parent: string | undefined): string[] =>
    classes.filter(({ name }) => name === parent).flatMap((one) => [...one.fields, ...inheritedBy(one.parent)]);
  assert.ok(inheritedBy("ServerStream").includes("#queue"), "ancestors are found");
  for (const { name, parent, fields } of classes) {
    const inherited = inheritedBy(parent);
    assert.deepEqual(
      fields.filter((field) => inherited.includes(field)),
      [],
      name,
    );
  }
});
