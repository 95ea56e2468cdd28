// The product's YAML reader. It has an index of its own, so that commands without YAML don't load the parser.
export { readYamlFile } from "./yaml-file.ts";
export { type YamlEntry, YamlError, type YamlNode, type YamlScalar } from "./yaml-node.ts";
