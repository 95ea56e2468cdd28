// A scanner for the structure of JSON text, without parsing it: where objects end, and how many values there are.

const [QUOTE, BACKSLASH, COMMA, OPEN_BRACE, CLOSE_BRACE, OPEN_BRACKET, CLOSE_BRACKET] = Buffer.from('"\\,{}[]');

/** Reads a text character by character. It doesn't validate: JSON.parse does. */
class Scanner {
  /** The approximate number of values so far: the count of opening braces, opening brackets and commas. */
  values = 0;
  /** The current nesting depth. */
  depth = 0;
  private isInString = false;
  private isEscaped = false;

  /** Returns whether the character ends an outermost object or list. */
  read(code: number): boolean {
    if (this.isEscaped) this.isEscaped = false;
    else if (code === QUOTE) this.isInString = !this.isInString;
    else if (this.isInString) this.isEscaped = code === BACKSLASH;
    else if (code === COMMA) this.values++;
    else if (code === CLOSE_BRACE || code === CLOSE_BRACKET) return --this.depth <= 0;
    else if (code === OPEN_BRACE || code === OPEN_BRACKET) {
      this.depth++;
      this.values++;
    }
    return false;
  }
}

/** Stops scanning as soon as `valuesMax` is exceeded. */
export function countValues(text: string, valuesMax: number): number {
  const scanner = new Scanner();
  for (let at = 0; at < text.length && scanner.values <= valuesMax; at++) scanner.read(text.charCodeAt(at));
  return scanner.values;
}

/** Whether objects and lists are nested more than `depthMax` deep. */
export function exceedsDepth(text: string, depthMax: number): boolean {
  if (text.length <= depthMax) return false;
  const scanner = new Scanner();
  for (let at = 0; at < text.length && scanner.depth <= depthMax; at++) scanner.read(text.charCodeAt(at));
  return scanner.depth > depthMax;
}

/** Splits a stream of concatenated JSON objects. */
export class ObjectSplitter {
  /**
   * The incomplete next object. It is only appended to: reading it would flatten the string, and so copy it for each
   * chunk.
   */
  rest = "";
  private readonly scanner = new Scanner();

  *push(chunk: string): Generator<string, void, undefined> {
    let from = 0;
    for (let at = 0; at < chunk.length; at++) {
      if (!this.scanner.read(chunk.charCodeAt(at))) continue;
      yield this.rest + chunk.slice(from, at + 1);
      this.rest = "";
      from = at + 1;
    }
    this.rest += chunk.slice(from);
  }
}
