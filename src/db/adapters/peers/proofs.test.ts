import assert from "node:assert/strict";
import net from "node:net";
import { test } from "node:test";
import { ClusterSecret } from "./cluster-secret.ts";
import { InitiatorProof, ResponderProof } from "./proofs.ts";
import { NODE_RUNTIME } from "./runtime.ts";

const secretOf = (letter: string) => new ClusterSecret([letter.repeat(32)], { isRequired: true });

test("the handshake initiator sends its proof only to a responder that has proved the same secret", () => {
  const [socket, hello] = [new net.Socket(), Uint8Array.of(1)];
  const outcomes = ["a", "b"].map((letter) => {
    const caller = new InitiatorProof(secretOf("a"), socket, NODE_RUNTIME);
    const called = new ResponderProof(secretOf(letter), socket, {
      opening: caller.opening,
      hello,
      runtime: NODE_RUNTIME,
    });
    const proof = caller.answer(called.challenge, hello);
    return proof && called.accepts(proof);
  });
  assert.deepEqual(outcomes, [true, undefined]);
});
