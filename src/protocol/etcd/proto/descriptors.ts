// Lazy descriptors for the generated code, which imports this file in place of @bufbuild/protobuf/codegenv2 (see
// proto/buf.gen.yaml).
//
// A generated file embeds its schema as a serialized FileDescriptorProto. The library decodes that at import, and first
// builds the descriptors of descriptor.proto and a decoder for them. That takes longer than loading the whole client.
// Here a schema is decoded on first use, from a table. A program that only gets and puts keys needs no descriptor at
// all.
//
// It saves about 50 ms of CPU per process: a third of `keelson get`, and more than half of importing the client.
import { createFileRegistry, type DescFile, type DescMessage, type Message } from "@bufbuild/protobuf";
import type { GenEnum, GenMessage, GenService, GenServiceMethods } from "@bufbuild/protobuf/codegenv2";
import { assert } from "../../../base/index.ts";
import { decodeFileDescriptor } from "./decode-descriptor.ts";

export type { GenEnum, GenFile, GenMessage, GenService } from "@bufbuild/protobuf/codegenv2";

export function fileDesc(base64: string, imports: readonly DescFile[] = []): DescFile {
  return lazy(() => {
    const proto = decodeFileDescriptor(Buffer.from(base64, "base64"));
    proto.dependency = imports.map((file) => file.proto.name);
    const registry = createFileRegistry(proto, (name) => imports.find((file) => file.proto.name === name));
    return registry.getFile(proto.name);
  });
}

/** `path`: the message's position in the file, followed by its position in each enclosing message. */
export function messageDesc<Shape extends Message>(file: DescFile, ...path: readonly number[]): GenMessage<Shape> {
  return lazy(() => messageAt(file, path));
}

export function enumDesc<Shape extends number>(file: DescFile, ...path: readonly number[]): GenEnum<Shape> {
  return lazy(() => {
    const enums = path.length === 1 ? file.enums : messageAt(file, path.slice(0, -1))?.nestedEnums;
    return enums?.[path.at(-1) ?? 0];
  });
}

export function serviceDesc<Methods extends GenServiceMethods>(file: DescFile, position: number): GenService<Methods> {
  return lazy(() => file.services[position]);
}

function messageAt(file: DescFile, [first = 0, ...nested]: readonly number[]): DescMessage | undefined {
  return nested.reduce((message, position) => message?.nestedMessages[position], file.messages[first]);
}

/**
 * An empty object that copies the properties of `build()` when one of them is first read. Only its prototype is a
 * proxy, and only until then: later reads cost as much as those of any object. Enumerating its keys doesn't count as a
 * read.
 */
function lazy<Descriptor>(build: () => object | undefined): Descriptor {
  const descriptor = {};
  const fill = (): object => {
    const built = build();
    assert(built !== undefined, "a descriptor used by generated code must exist in its schema");
    Object.setPrototypeOf(descriptor, Object.prototype);
    return Object.defineProperties(descriptor, Object.getOwnPropertyDescriptors(built));
  };
  const untilFilled = new Proxy({}, { get: (_, name) => Reflect.get(fill(), name), has: (_, name) => name in fill() });
  return Object.setPrototypeOf(descriptor, untilFilled);
}
