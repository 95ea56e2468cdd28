// etcdctl's JSON, which is Go's encoding of the messages. Fields have the names of the .proto files, and are omitted if
// zero or empty. 64-bit integers and enums are numbers, and bytes are base64.
import type { DescField, DescMessage } from "@bufbuild/protobuf";

/** A JSON value. 64-bit integers are bigints, which JSON.stringify rejects. */
export type GoJson =
  string | number | bigint | boolean | null | readonly GoJson[] | { readonly [name: string]: GoJson };

/** The escapes in which Go's encoder differs from JSON.stringify. */
const GO_ESCAPES: Readonly<Record<string, string>> = {
  "<": "\\u003c",
  ">": "\\u003e",
  "&": "\\u0026",
  "\u2028": "\\u2028",
  "\u2029": "\\u2029",
  "\\b": "\\u0008",
  "\\f": "\\u000c",
};

/** One line of JSON, without a trailing newline. */
export function writeJson(value: GoJson): string {
  if (typeof value === "bigint") return value.toString();
  if (typeof value === "string") return writeString(value);
  if (value === null || typeof value !== "object") return JSON.stringify(value);
  if (isList(value)) return `[${value.map(writeJson).join(",")}]`;
  return `{${Object.entries(value)
    .map(([name, member]) => `${writeString(name)}:${writeJson(member)}`)
    .join(",")}}`;
}

/** Converts a protobuf message, or a plain object with the same fields, to the value that Go would encode. */
export function jsonOf(schema: DescMessage, message: object | undefined): { [name: string]: GoJson } {
  const json: { [name: string]: GoJson } = {};
  if (message === undefined) return json;
  const values = message as Readonly<Record<string, unknown>>;
  for (const member of schema.members) {
    if (member.kind === "oneof") {
      const chosen = values[member.localName] as { readonly case?: string; readonly value?: unknown } | undefined;
      const field = member.fields.find((one) => one.localName === chosen?.case);
      if (field !== undefined)
        json[toPascalCase(member.name)] = { [toPascalCase(field.name)]: fieldJson(field, chosen?.value) ?? {} };
    } else {
      const value = fieldJson(member, values[member.localName]);
      if (value !== undefined) json[member.name] = value;
    }
  }
  return json;
}

/** Returns undefined for a zero or empty field, which Go omits. */
function fieldJson(field: DescField, value: unknown): GoJson | undefined {
  if (field.fieldKind === "list") {
    if (!Array.isArray(value) || value.length === 0) return undefined;
    const { message } = field;
    return value.map((element: unknown) =>
      message === undefined ? (scalarJson(element) ?? zeroValue(element)) : jsonOf(message, element as object),
    );
  }
  if (field.fieldKind === "message") {
    return value === undefined ? undefined : jsonOf(field.message, value as object);
  }
  return scalarJson(value);
}

function scalarJson(value: unknown): GoJson | undefined {
  if (value instanceof Uint8Array) return value.length === 0 ? undefined : Buffer.from(value).toString("base64");
  if (
    typeof value === "bigint" ||
    typeof value === "number" ||
    typeof value === "string" ||
    typeof value === "boolean"
  ) {
    return value === 0 || value === 0n || value === "" || value === false ? undefined : value;
  }
  return undefined;
}

/** An empty element of a list is written, unlike an empty field. */
function zeroValue(value: unknown): GoJson {
  return typeof value === "number" || typeof value === "bigint" || typeof value === "boolean" ? value : "";
}

function isList(value: object): value is readonly GoJson[] {
  return Array.isArray(value);
}

/** Encodes a JSON string, and also escapes the characters that Go escapes for HTML and JavaScript safety. */
function writeString(text: string): string {
  // Match each escape sequence as a whole, so that a "b" after an escaped backslash is not mistaken for \b.
  return JSON.stringify(text).replaceAll(/\\.|[<>&\u2028\u2029]/g, (token) => GO_ESCAPES[token] ?? token);
}

function toPascalCase(name: string): string {
  return name
    .split("_")
    .map((word) => `${word.slice(0, 1).toUpperCase()}${word.slice(1)}`)
    .join("");
}
