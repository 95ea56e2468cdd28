// A DNS server for tests that answers queries from a table (RFC 1035 §4.1).
import { createSocket } from "node:dgram";
import { EventEmitter, once } from "node:events";

/**
 * For a query such as "A m1.test": the data of its records, a response code, or no response. Names without an entry
 * don't exist.
 */
export type Zone = Readonly<Record<string, readonly Uint8Array[] | "servfail" | "silent">>;

const TYPES: Readonly<Record<number, string>> = { 1: "A", 12: "PTR", 28: "AAAA" };
const HEADER_BYTES = 12;
const CODES = { ok: 0, servfail: 2, nxdomain: 3 };

export class NameServer extends EventEmitter<{ query: [string] }> implements Disposable {
  /** Decides when the response to a query such as "A m1.test" is sent. */
  pace = (_query: string, send: () => void): void => send();
  readonly #socket = createSocket("udp4");

  static async listen(zone: Zone, { port = 0, host = "127.0.0.1" } = {}): Promise<NameServer> {
    const server = new NameServer();
    server.#socket.on("message", (query, from) => {
      const question = questionOf(query);
      const text = `${question.type} ${question.name}`;
      server.emit("query", text);
      const response = responseTo(query, question, zone);
      if (response !== undefined) server.pace(text, () => server.#socket.send(response, from.port, from.address));
    });
    await once(server.#socket.bind(port, host), "listening");
    return server;
  }

  get address(): string {
    const { address, port } = this.#socket.address();
    return `${address}:${port}`;
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }
}

/** The data of a PTR record. */
export function nameRecord(name: string): Uint8Array {
  return Buffer.concat([...name.split("."), ""].map((label) => Buffer.from([label.length, ...Buffer.from(label)])));
}

interface Question {
  readonly name: string;
  readonly type: string | undefined;
  /** The offset of the first byte after the question. */
  readonly end: number;
}

function questionOf(query: Buffer): Question {
  const labels: string[] = [];
  let at = HEADER_BYTES;
  for (let length = query.readUInt8(at++); length > 0; length = query.readUInt8(at++)) {
    labels.push(query.toString("latin1", at, at + length));
    at += length;
  }
  return { name: labels.join(".").toLowerCase(), type: TYPES[query.readUInt16BE(at)], end: at + 4 };
}

function responseTo(query: Buffer, { name, type, end }: Question, zone: Zone): Buffer | undefined {
  const exists = Object.keys(zone).some((key) => key.endsWith(` ${name}`));
  const entry = zone[`${type} ${name}`] ?? (exists ? [] : "nxdomain");
  if (entry === "silent") return undefined;
  const [code, records] = typeof entry === "string" ? [CODES[entry], []] : [CODES.ok, entry];
  const head = Buffer.from(query.subarray(0, end)).fill(0, 6, HEADER_BYTES);
  head.writeUInt16BE(0x8180 | code, 2); // a response, with recursion
  head.writeUInt16BE(records.length, 6);
  const typeAndClass = query.subarray(end - 4, end);
  const ttl = [0, 0, 0, 60];
  const answers = records.map((data) =>
    Buffer.from([0xc0, HEADER_BYTES, ...typeAndClass, ...ttl, 0, data.length, ...data]),
  );
  return Buffer.concat([head, ...answers]);
}
