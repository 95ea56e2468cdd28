// Converts the yaml library's nodes to YamlNode. The library's own conversion turns the key 007 into 7, and discards
// line numbers.
import { isAlias, isMap, isNode, isScalar, isSeq, type YAMLMap } from "yaml";
import { NO_BREAK_ADVICE, NO_BREAK_SPACE } from "./advice.ts";
import { type YamlEntry, YamlError, type YamlNode, type YamlWarning } from "./yaml-node.ts";

/** Limits alias expansion. Nested aliases grow exponentially, so a few lines could expand to billions of values. */
const VALUES_MAX = 10_000_000;
const MERGE_KEY = "<<";
const STRING_TAG = "tag:yaml.org,2002:str";

/** Reads the nodes of one document, in the order of the text. Throws YamlError. */
export class NodeReader {
  readonly warnings: YamlWarning[] = [];
  readonly #lineAt: (offset: number) => number;
  /** An anchor is added once its value is complete, so no value can contain itself. */
  readonly #anchors = new Map<string, { readonly node: YamlNode; readonly values: number }>();
  /** Counts an alias as all the values that it stands for. */
  #valueCount = 0;

  constructor(lineAt: (offset: number) => number) {
    this.#lineAt = lineAt;
  }

  /** A mapping's own keys override those that `<<` merges into it. */
  entriesOf(mapping: YAMLMap): readonly YamlEntry[] {
    const own = new Map<string, YamlEntry>();
    const merged = new Map<string, YamlEntry>();
    for (const pair of mapping.items) {
      const name = this.#read(pair.key, this.#lineAt(mapping.range?.[0] ?? 0));
      if (name.type !== "scalar" || name.tag !== undefined)
        throw new YamlError(name.line, "a key must be text; put it in quotes");
      const { written: key, line, isQuoted } = name;
      if (!isQuoted && key.includes(NO_BREAK_SPACE)) throw new YamlError(line, NO_BREAK_ADVICE);
      const value = this.#read(pair.value, line);
      const earlier = own.get(key);
      if (earlier !== undefined)
        this.warnings.push({
          line,
          problem: `${JSON.stringify(key)} is repeated`,
          effect: `line ${earlier.line} is ignored`,
        });
      if (key === MERGE_KEY && !isQuoted) for (const entry of entriesToMerge(value, line)) merged.set(entry.key, entry);
      else own.set(key, { key, line, value, hasAnchor: isNode(pair.value) && pair.value.anchor !== undefined });
    }
    return [...Array.from(merged.values()).filter(({ key }) => !own.has(key)), ...own.values()];
  }

  #read(source: unknown, parentLine: number): YamlNode {
    const line = isNode(source) && source.range ? this.#lineAt(source.range[0]) : parentLine;
    if (isAlias(source)) return this.#resolve(source.source, line);
    const valuesBefore = this.#valueCount++;
    const node = this.#convert(source, line);
    if (isNode(source) && source.anchor)
      this.#anchors.set(source.anchor, { node, values: this.#valueCount - valuesBefore });
    return node;
  }

  #convert(source: unknown, line: number): YamlNode {
    if (isMap(source)) return { type: "mapping", line, entries: this.entriesOf(source) };
    if (isSeq(source)) return { type: "sequence", line, items: source.items.map((item) => this.#read(item, line)) };
    if (source === null) return { type: "scalar", line, value: null, written: "", isQuoted: false, tag: undefined };
    if (!isScalar(source)) throw new YamlError(line, "the tags !!omap and !!pairs are not supported");
    const { value, source: written = "", type, tag } = source;
    const isQuoted = type === "QUOTE_DOUBLE" || type === "QUOTE_SINGLE";
    return { type: "scalar", line, value, written, isQuoted, tag: tag === STRING_TAG ? undefined : tag };
  }

  #resolve(alias: string, line: number): YamlNode {
    const anchor = this.#anchors.get(alias);
    if (anchor === undefined)
      throw new YamlError(line, `*${alias} must be a string in quotes, or refer to an earlier value marked &${alias}`);
    this.#valueCount += anchor.values;
    if (this.#valueCount > VALUES_MAX)
      throw new YamlError(line, `aliases expand to more than ${VALUES_MAX} values, which is the limit`);
    return anchor.node;
  }
}

/** In `<<: [*a, *b]`, the keys of a override those of b, so they come last. */
function entriesToMerge(value: YamlNode, line: number): readonly YamlEntry[] {
  return (value.type === "sequence" ? value.items.toReversed() : [value]).flatMap((source) => {
    if (source.type === "mapping") return source.entries;
    throw new YamlError(line, `${MERGE_KEY} needs a mapping, or a list of mappings`);
  });
}
