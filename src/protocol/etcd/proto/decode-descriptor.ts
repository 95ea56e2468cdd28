// A decoder for the part of google/protobuf/descriptor.proto that our schemas use. Its test compares the result with
// the library's for every file.
import type { FileDescriptorProto } from "@bufbuild/protobuf/wkt";
import { AssertionError, MessageReader } from "../../../base/index.ts";

type MessageName = "File" | "Message" | "Field" | "Oneof" | "Enum" | "EnumValue" | "Service" | "Method";

interface Field {
  readonly name: string;
  /** Each field whose type is a message is repeated. */
  readonly type: "string" | "number" | "boolean" | MessageName;
}

/** The fields of each message, by their numbers. */
const FIELDS: Readonly<Record<MessageName, Readonly<Record<number, Field>>>> = {
  File: {
    1: { name: "name", type: "string" },
    2: { name: "package", type: "string" },
    4: { name: "messageType", type: "Message" },
    5: { name: "enumType", type: "Enum" },
    6: { name: "service", type: "Service" },
    7: { name: "extension", type: "Field" },
    12: { name: "syntax", type: "string" },
  },
  Message: {
    1: { name: "name", type: "string" },
    2: { name: "field", type: "Field" },
    3: { name: "nestedType", type: "Message" },
    4: { name: "enumType", type: "Enum" },
    6: { name: "extension", type: "Field" },
    8: { name: "oneofDecl", type: "Oneof" },
  },
  Field: {
    1: { name: "name", type: "string" },
    3: { name: "number", type: "number" },
    4: { name: "label", type: "number" },
    5: { name: "type", type: "number" },
    6: { name: "typeName", type: "string" },
    9: { name: "oneofIndex", type: "number" },
    10: { name: "jsonName", type: "string" },
    17: { name: "proto3Optional", type: "boolean" },
  },
  Oneof: { 1: { name: "name", type: "string" } },
  Enum: { 1: { name: "name", type: "string" }, 2: { name: "value", type: "EnumValue" } },
  EnumValue: { 1: { name: "name", type: "string" }, 2: { name: "number", type: "number" } },
  Service: { 1: { name: "name", type: "string" }, 2: { name: "method", type: "Method" } },
  Method: {
    1: { name: "name", type: "string" },
    2: { name: "inputType", type: "string" },
    3: { name: "outputType", type: "string" },
    5: { name: "clientStreaming", type: "boolean" },
    6: { name: "serverStreaming", type: "boolean" },
  },
};

/** Defaults for absent fields. They are inherited, because the library treats any own property as a set field. */
const DEFAULTS = {
  ...Object.fromEntries(
    Object.values(FIELDS)
      .flatMap(Object.values)
      .filter(({ type }) => type in FIELDS)
      .map(({ name }) => [name, []]),
  ),
  package: "",
  typeName: "",
  clientStreaming: false,
  serverStreaming: false,
};

/** Throws AssertionError for a feature that FIELDS lacks, such as an option. */
export function decodeFileDescriptor(bytes: Buffer): FileDescriptorProto {
  const file = Object.assign(decode("File", new Uint8Array(bytes), bytes.toString("latin1")), {
    $typeName: "google.protobuf.FileDescriptorProto",
  });
  return file as FileDescriptorProto;
}

/**
 * Decodes one message. `text` is `bytes` decoded as Latin-1. Names are ASCII, and slicing them from `text` is the
 * fastest way to decode them in code that runs only once.
 */
function decode(messageName: MessageName, bytes: Uint8Array, text: string): object {
  const message = Object.create(DEFAULTS);
  const reader = new MessageReader(bytes);
  for (let number = reader.next(); number !== 0; number = reader.next()) {
    const field = FIELDS[messageName][number];
    if (field === undefined) throw new AssertionError(`FIELDS lacks field ${number} of ${messageName}`);
    const { name, type } = field;
    if (type === "number") message[name] = reader.number();
    else if (type === "boolean") message[name] = reader.number() !== 0;
    else {
      const inner = reader.bytes();
      const innerText = text.slice(reader.position - inner.length, reader.position);
      message[name] = type === "string" ? innerText : message[name].concat(decode(type, inner, innerText));
    }
  }
  // The generator omits a JSON name that follows from the field's name: range_end is rangeEnd.
  if (messageName === "Field")
    message.jsonName ??= message.name.replace(/_(.)/g, (_: string, next: string) => next.toUpperCase());
  return message;
}
