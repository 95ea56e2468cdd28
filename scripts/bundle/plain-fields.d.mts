// The types of plain-fields.mjs, for the test and the benchmark that import it.
import type { Plugin } from "esbuild";

export function hasPlainFields(file: string): boolean;
export function withPlainFields(source: string): string;
export function plainFields(sources: string): Plugin;
