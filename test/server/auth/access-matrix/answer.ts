// Collects a member's complete response to one call, and determines whether the member accepted the call.
import { fromBinary } from "@bufbuild/protobuf";
import type { Call } from "./calls.ts";
import { type Secret, type Secrets, Stage } from "./secrets.ts";

export interface Answer {
  /** "closed" means that the connection closed without a status, and "hung" that the call never completed. */
  readonly outcome: "accepted" | "refused" | "closed" | "hung";
  readonly secrets: readonly Secret[];
  /** Headers, body and trailers, with one character per byte. */
  readonly text: string;
}

const GRPC_PREFIX_BYTES = 5;

export class AnswerReader {
  /** Resolves when the call has ended, or when the caller has read enough of an endless stream. */
  readonly answer: Promise<Answer>;
  readonly #call: Call;
  readonly #secrets: Secrets;
  readonly #done = Promise.withResolvers<Answer>();
  #headers = "";
  #body = "";
  /** The part of the body after the last whole message. */
  #rest = "";
  #outcome: Answer["outcome"] = "closed";

  constructor(call: Call, secrets: Secrets) {
    this.#call = call;
    this.#secrets = secrets;
    this.answer = this.#done.promise;
  }

  /** Headers or trailers. */
  headers(headers: Readonly<Record<string, unknown>>): void {
    for (const [name, value] of Object.entries(headers)) this.#headers += `${name}: ${value}\n`;
    const { ":status": status, "grpc-status": grpcStatus } = headers;
    if (grpcStatus !== undefined) this.#decide(grpcStatus === "0");
    else if (Number(status) >= 400) this.#decide(false);
    else if (status !== undefined && this.#call.method === undefined) this.#decide(true);
  }

  data(bytes: Buffer): void {
    const text = bytes.toString("latin1");
    this.#body += text;
    const { method, transport, expectation } = this.#call;
    if (method === undefined) return;
    this.#rest += text;
    for (const isAccepted of transport.protocol === "gRPC" ? this.#grpcMessages() : this.#jsonLines()) {
      this.#decide(isAccepted);
      if (expectation.readsUntil === undefined) continue;
      if (!isAccepted || expectation.readsUntil === "first message" || this.#hasNewestSecret()) this.end();
    }
  }

  end(error?: Error): void {
    if (error !== undefined) this.#headers += `${error}\n`;
    this.#finish(this.#outcome);
  }

  giveUp(): void {
    this.#finish("hung");
  }

  /** A stream that delivered a message was accepted, however it ends. */
  #decide(isAccepted: boolean): void {
    if (isAccepted) this.#outcome = "accepted";
    else if (this.#outcome !== "accepted") this.#outcome = "refused";
  }

  /** Yields whether each new message is a successful result. A watch is rejected by a message, not by a status. */
  *#grpcMessages(): Generator<boolean> {
    while (this.#rest.length >= GRPC_PREFIX_BYTES && this.#call.method !== undefined) {
      const bytes = Buffer.from(this.#rest, "latin1");
      const end = GRPC_PREFIX_BYTES + bytes.readUInt32BE(1);
      if (bytes.length < end) return;
      this.#rest = this.#rest.slice(end);
      const message = fromBinary(this.#call.method.output, bytes.subarray(GRPC_PREFIX_BYTES, end));
      yield !("canceled" in message && message.canceled === true);
    }
  }

  *#jsonLines(): Generator<boolean> {
    // The response to a unary call has no line break at its end.
    if (this.#call.method?.methodKind === "unary" && this.#outcome === "closed")
      yield !this.#rest.startsWith('{"error"');
    const lines = this.#rest.split("\n");
    this.#rest = lines.pop() ?? "";
    for (const line of lines) yield line.startsWith('{"result"') && !line.includes('"canceled":true');
  }

  #hasNewestSecret(): boolean {
    return this.#secrets.foundIn(this.#body).some(({ stage }) => stage === Stage.afterRevocation);
  }

  #finish(outcome: Answer["outcome"]): void {
    const text = this.#headers + this.#body;
    this.#done.resolve({ outcome, text, secrets: this.#secrets.foundIn(text) });
  }
}
