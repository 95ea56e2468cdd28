// A decoder for the part of google/protobuf/descriptor.proto that our schemas use. Its test compares the result with the library's for every file.
import { protoCamelCase } from "@bufbuild/protobuf/reflect";
import type { FileDescriptorProto } from "@bufbuild/protobuf/wkt";
import { assert, decodeText, MessageReader } from "../../../base/index.ts";

type MessageName = "File" | "Message" | "Field" | "Oneof" | "Enum" | "EnumValue" | "Service" | "Method";
/** A name and a type. Each field whose type is a message is repeated. */
type Field = readonly [name: string, type: "string" | "number" | "boolean" | MessageName];

/** The fields of each message, by their numbers. */
const FIELDS: Readonly<Record<MessageName, Readonly<Record<number, Field>>>> = {
  File: {
    1: ["name", "string"],
    2: ["package", "string"],
    4: ["messageType", "Message"],
    5: ["enumType", "Enum"],
    6: ["service", "Service"],
    7: ["extension", "Field"],
    12: ["syntax", "string"],
  },
  Message: {
    1: ["name", "string"],
    2: ["field", "Field"],
    3: ["nestedType", "Message"],
    4: ["enumType", "Enum"],
    6: ["extension", "Field"],
    8: ["oneofDecl", "Oneof"],
  },
  Field: {
    1: ["name", "string"],
    3: ["number", "number"],
    4: ["label", "number"],
    5: ["type", "number"],
    6: ["typeName", "string"],
    9: ["oneofIndex", "number"],
    10: ["jsonName", "string"],
  },
  Oneof: { 1: ["name", "string"] },
  Enum: { 1: ["name", "string"], 2: ["value", "EnumValue"] },
  EnumValue: { 1: ["name", "string"], 2: ["number", "number"] },
  Service: { 1: ["name", "string"], 2: ["method", "Method"] },
  Method: {
    1: ["name", "string"],
    2: ["inputType", "string"],
    3: ["outputType", "string"],
    5: ["clientStreaming", "boolean"],
    6: ["serverStreaming", "boolean"],
  },
};

/** Values of absent fields. They are inherited, because the library takes an own property for a field that is set. */
const DEFAULTS = { package: "", typeName: "", clientStreaming: false, serverStreaming: false };

/** Throws AssertionError for a feature that FIELDS lacks, such as an option. */
export function decodeFileDescriptor(bytes: Uint8Array): FileDescriptorProto {
  const file = Object.assign(decode("File", bytes), { $typeName: "google.protobuf.FileDescriptorProto" });
  return file as FileDescriptorProto;
}

function decode(messageName: MessageName, bytes: Uint8Array): object {
  const fields = FIELDS[messageName];
  const message = Object.create(DEFAULTS);
  for (const [name, type] of Object.values(fields)) if (type in FIELDS) message[name] = [];
  const reader = new MessageReader(bytes);
  for (let number = reader.next(); number !== 0; number = reader.next()) {
    const field = fields[number];
    assert(field !== undefined, `FIELDS has field ${number} of ${messageName}`);
    const [name, type] = field;
    if (type === "string") message[name] = decodeText(reader.bytes());
    else if (type === "number") message[name] = reader.number();
    else if (type === "boolean") message[name] = reader.number() !== 0;
    else message[name].push(decode(type, reader.bytes()));
  }
  // The generator omits a JSON name that follows from the field's name.
  if (messageName === "Field") message.jsonName ??= protoCamelCase(message.name);
  return message;
}
