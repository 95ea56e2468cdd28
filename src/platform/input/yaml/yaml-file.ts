// Parses a YAML file that contains one mapping, such as the configuration file or a users file.
import { Composer, type CST, isMap, isScalar, Lexer, LineCounter, Parser } from "yaml";
import { readTextFile } from "../text-file.ts";
import { adviceForLine } from "./advice.ts";
import { NodeReader } from "./node-reader.ts";
import { type YamlEntry, YamlError, type YamlWarning } from "./yaml-node.ts";

/** The parser needs far more memory than the text. */
const YAML_BYTES_MAX = 16_000_000;
const DEPTH_MAX = 100;

interface YamlFile {
  /** If a key is repeated, only its last entry is kept, as in etcd. */
  readonly entries: readonly YamlEntry[];
  readonly warnings: readonly YamlWarning[];
}

/** Reads a file with at most one non-empty YAML document. Throws YamlError, or InputError if the file can't be read. */
export function readYamlFile(file: string): YamlFile {
  // The library does not treat a bare CR as a line ending.
  const text = readTextFile(file, { bytesMax: YAML_BYTES_MAX, requiresEnd: true }).replaceAll("\r", "\n");
  const lines = new LineCounter();
  const lineAt = (offset: number): number => lines.linePos(offset).line;
  const documents = [...new Composer({ uniqueKeys: false }).compose(tokensOf(text, lines))];
  // etcd accepts `'a'#remark`. The library reads it in the same way, but reports the missing space.
  const error = documents
    .flatMap(({ errors }) => errors)
    .find(({ message }) => !message.startsWith("Comments must be"));
  if (error !== undefined) {
    const line = lineAt(error.pos[0]);
    throw new YamlError(line, adviceForLine(text.split("\n")[line - 1] ?? "") ?? error.message);
  }
  const [document, second] = documents.filter(({ contents }) => !isScalar(contents) || contents.value !== null);
  if (second !== undefined) throw new YamlError(lineAt(second.range[0]), 'a second YAML document begins; remove "---"');
  if (document === undefined) return { entries: [], warnings: [] };
  if (!isMap(document.contents)) {
    const advice = text.split("\n").map(adviceForLine).find(Boolean);
    const problem = 'this is not a YAML file with one "name: value" per line';
    throw new YamlError(lineAt(document.range[0]), advice === undefined ? problem : `${problem}; ${advice}`);
  }
  const reader = new NodeReader(lineAt);
  const entries = reader.entriesOf(document.contents);
  const warnings = document.warnings.map(({ pos, code, message }) => ({
    line: lineAt(pos[0]),
    problem: code === "TAG_RESOLVE_FAILED" ? `${message}; if it is text, put it in quotes` : message,
    effect: "it is ignored",
  }));
  return { entries, warnings: [...warnings, ...reader.warnings] };
}

/** Checks the depth while it parses, because the library's later steps are recursive. */
function* tokensOf(text: string, lines: LineCounter): Generator<CST.Token> {
  const parser = new Parser(lines.addNewLine);
  lines.addNewLine(0);
  for (const lexeme of new Lexer().lex(text)) {
    yield* parser.next(lexeme);
    // The stack also holds the document, and the scalar that is being read.
    if (parser.stack.length - 2 > DEPTH_MAX)
      throw new YamlError(lines.lineStarts.length, `nested deeper than ${DEPTH_MAX}`);
  }
  yield* parser.end();
}
