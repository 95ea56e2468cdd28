// In the programs, the private fields of a member's classes become plain properties: `#queue` is `$queue` there.
//
// Only V8's last compiler makes a private field as quick as a property. Before it has run, and in code that it never compiles, each access is a
// keyed lookup. That costs a member that has just started a seventh of its puts.
//
// The sources and the library keep their private fields. test/plain-fields.test.ts checks that nothing else changes, and that no names collide.
import { readFileSync } from "node:fs";

const FOLDERS = ["db", "base", "protocol/http2", "raft", "server/member", "lab/simulator"];
/** What holds the secret of a cluster stays hidden from anything that prints an object. */
const SECRETS = ["db/adapters/peers/cluster-secret.ts", "db/adapters/peers/proofs.ts"];

/** After a dot, or where a formatted line declares a member of a class. */
const PRIVATE_NAME = /(\.|^ +(?:(?:static|readonly|async|get|set) )*\*?)#(?=[a-zA-Z])/gm;

/** Whether the fields of this file become plain. `file`: its path below src/. */
export function hasPlainFields(file) {
  return FOLDERS.some((folder) => file.startsWith(`${folder}/`)) && !SECRETS.includes(file);
}

export function withPlainFields(source) {
  return source.replaceAll(PRIVATE_NAME, "$1$$");
}

/** A plugin of esbuild. `sources`: the path of src/, with a slash at its end. */
export function plainFields(sources) {
  return {
    name: "plain-fields",
    setup({ onLoad }) {
      onLoad({ filter: /\.ts$/ }, ({ path: file }) => {
        if (!file.startsWith(sources) || !hasPlainFields(file.slice(sources.length))) return undefined;
        return { contents: withPlainFields(readFileSync(file, "utf8")), loader: "ts" };
      });
    },
  };
}
