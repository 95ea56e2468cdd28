// The contents of a YAML file, with aliases and merge keys resolved. Each part keeps its line, which counts from 1.
import { InputError } from "../input-error.ts";

/** A single value. `name: 01` has the value 1, and is written "01". */
export interface YamlScalar {
  readonly type: "scalar";
  readonly line: number;
  readonly value: unknown;
  readonly written: string;
  readonly isQuoted: boolean;
  /** A tag other than !!str, which is not a part of `written`. */
  readonly tag: string | undefined;
}

/** A value of any kind. Aliases of one anchor share their node. */
export type YamlNode =
  | YamlScalar
  | { readonly type: "sequence"; readonly line: number; readonly items: readonly YamlNode[] }
  | { readonly type: "mapping"; readonly line: number; readonly entries: readonly YamlEntry[] };

/** A key of a mapping, as it was written, and its value. */
export interface YamlEntry {
  readonly key: string;
  readonly line: number;
  readonly value: YamlNode;
  /** The value itself has an anchor. */
  readonly hasAnchor: boolean;
}

/** A mistake that etcd tolerates: a repeated key, or an unknown tag. */
export interface YamlWarning {
  readonly line: number;
  readonly problem: string;
  /** How the reader handled the problem. */
  readonly effect: string;
}

/** A mistake in a YAML file. The message names neither the file nor the line. */
export class YamlError extends InputError {
  override readonly line: number;

  constructor(line: number, problem: string) {
    super(problem);
    this.line = line;
  }
}
