// The docstrings of the client's public methods, read from their source.
import { readFileSync } from "node:fs";
import path from "node:path";
import ts from "typescript";
import { docstringOf } from "../../scripts/client-reference.ts";
import { ROOT } from "../support/repository.ts";

export interface Docstring {
  /** The name as in PUBLIC_METHODS, such as "client.put". Each overload has its own entry. */
  readonly method: string;
  /** The text without comment markers, or an empty string if the method has no docstring. */
  readonly text: string;
}

/** For each file, its classes, interfaces and tables of functions, with the names of their instances. */
const OWNERS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  "client.ts": { Client: "client" },
  "auth.ts": { AuthCalls: "auth" },
  "cluster.ts": { ClusterCalls: "cluster" },
  "maintenance.ts": { MaintenanceCalls: "maintenance" },
  "lease.ts": { KeptLease: "lease" },
  "connection/connection.ts": { Connection: "connection" },
  "kv/key-value.ts": { KeyValue: "kv" },
  "kv/txn.ts": { Txn: "txn", compare: "compare", op: "op" },
  "recipes/election.ts": { Leadership: "leadership" },
  "recipes/live.ts": { Live: "live" },
  "recipes/lock.ts": { Lock: "lock" },
  "recipes/transaction.ts": { Transaction: "tx", ClientTransaction: "tx" },
  "watch/watch.ts": { Watcher: "watcher" },
};

export const DOCSTRINGS: readonly Docstring[] = Object.entries(OWNERS).flatMap(([file, owners]) => {
  const text = readFileSync(path.join(ROOT, "src/client", file), "utf8");
  const { statements } = ts.createSourceFile(file, text, ts.ScriptTarget.Latest, true);
  const declarations = statements.flatMap<ts.Node>((one) =>
    ts.isVariableStatement(one) ? one.declarationList.declarations : one,
  );
  return Object.entries(owners).flatMap(([name, owner]) => {
    const declaration = declarations.find((one) => nameOf(one) === name);
    if (declaration === undefined) throw new Error(`${file} doesn't declare ${name}`);
    return methodsOf(declaration)
      .map((method) => ({ method: `${owner}.${nameOf(method)}`, text: docstringOf(method) }))
      .filter(({ method, text }) => !/\.(#|\[inspect)/.test(method) && !text.includes("@internal"));
  });
});

function methodsOf(owner: ts.Node): readonly ts.Node[] {
  if (ts.isVariableDeclaration(owner))
    return owner.initializer && ts.isObjectLiteralExpression(owner.initializer) ? owner.initializer.properties : [];
  if (ts.isInterfaceDeclaration(owner)) return owner.members.filter(ts.isMethodSignature);
  const methods = ts.isClassDeclaration(owner) ? owner.members.filter(ts.isMethodDeclaration) : [];
  // Callers see the overloads of a method, and not its implementation.
  return methods.filter((one) => !one.body || methods.filter((other) => nameOf(other) === nameOf(one)).length === 1);
}

function nameOf(node: ts.Node): string | undefined {
  return ts.getNameOfDeclaration(node as ts.Declaration)?.getText();
}
