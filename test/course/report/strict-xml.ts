// A strict XML parser, used to check that reports are well-formed.
import assert from "node:assert/strict";

/** Returns the expected text after an XML round trip, in which invalid characters become U+FFFD. */
export function legal(text: string): string {
  return text.toWellFormed().replaceAll(/[^\t\n\u0020-\ud7ff\ue000-\ufffd\u{10000}-\u{10ffff}]/gu, "\ufffd");
}

export interface XmlElement {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly children: XmlElement[];
  text: string;
}

/** A strict reader for the part of XML 1.0 that the report uses: fails on anything that is not well-formed. */
export function parseXml(document: string): XmlElement {
  const declaration = '<?xml version="1.0" encoding="UTF-8"?>';
  assert.ok(document.startsWith(declaration));
  const root: XmlElement = { name: "", attributes: {}, children: [], text: "" };
  const open: XmlElement[] = [root];
  const token = /<(?<end>\/)?(?<name>[A-Za-z-]+)(?<attributes>(?: [a-z_]+="[^"<]*")*)(?<empty>\/)?>|(?<text>[^<>]+)/gy;
  token.lastIndex = declaration.length;
  while (token.lastIndex < document.length) {
    const at = token.lastIndex;
    const groups = token.exec(document)?.groups ?? assert.fail(`not well-formed: ${document.slice(at, at + 80)}`);
    const { end, name = "", attributes = "", empty, text } = groups;
    const parent = open.at(-1) ?? assert.fail("text after the end");
    if (text !== undefined) {
      parent.text += unescapeXml(text);
    } else if (end !== undefined) {
      assert.equal(open.pop()?.name, name, "elements end in order");
    } else {
      const element: XmlElement = { name, attributes: parseAttributes(attributes), children: [], text: "" };
      parent.children.push(element);
      if (empty === undefined) open.push(element);
    }
  }
  assert.equal(open.length, 1, "every element ends");
  assert.equal(root.children.length, 1, "one root element");
  return root.children[0] ?? assert.fail();
}

function parseAttributes(text: string): Readonly<Record<string, string>> {
  const pairs = [...text.matchAll(/ (?<name>[a-z_]+)="(?<value>[^"]*)"/g)].map(({ groups }) => {
    assert.ok(!/[\n\t]/.test(groups?.["value"] ?? ""), "attributes must escape newlines and tabs");
    return [groups?.["name"] ?? "", unescapeXml(groups?.["value"] ?? "")] as const;
  });
  assert.equal(new Set(pairs.map(([name]) => name)).size, pairs.length, "no attribute twice");
  return Object.fromEntries(pairs);
}

const ENTITIES: Readonly<Record<string, string>> = {
  amp: "&",
  lt: "<",
  gt: ">",
  quot: '"',
  apos: "'",
  "#10": "\n",
  "#9": "\t",
};

function unescapeXml(text: string): string {
  assert.equal(text, legal(text), "only characters that XML can hold");
  return text.replaceAll(
    /&([^;]*;?)/g,
    (_, entity: string) => ENTITIES[entity.slice(0, -1)] ?? assert.fail(`&${entity}`),
  );
}
