// Adapts the steps to Maelstrom's protocol and its lin-kv workload. See docs/course/maelstrom.md.
import type { Step } from "../step.ts";
import type { RequestGenerator } from "../step-client.ts";
import { STEP_REPLICAS, type StepProtocol } from "../step-protocol.ts";
import { MaelstromLines } from "./lines.ts";
import { reword } from "./words.ts";

const NODES = Array.from({ length: STEP_REPLICAS }, (_, at) => `n${at}`);
const CLIENTS = Array.from({ length: 8 }, (_, at) => `c${at + 1}`);

/**
 * Values are too large to be mistaken for a term, an index or a key when a step looks for them. They stay below one
 * million, because a node that decodes numbers as floats may print larger values with an exponent.
 */
const FIRST_VALUE = 700_001;

/** Replacements for the texts that `reword` cannot translate, keyed by step name. */
const TEXT_OVERRIDES: Readonly<Record<string, Partial<Omit<Step, "run">>>> = {
  hello: {
    name: "init",
    summary: "every node answers init, and keeps running",
    rule:
      "A node's first message is init, which contains its own ID and the IDs of all nodes. The node responds with " +
      "init_ok (Maelstrom's protocol).",
    advice:
      'Read one JSON object per line from stdin, and keep the "node_id" and "node_ids" of init. Print one line with ' +
      'your id as "src", the sender as "dest", and a "body" that has the "type" init_ok and the request\'s "msg_id" ' +
      'as "in_reply_to". Flush stdout after every line, and print your log to stderr.',
  },
  elect: {
    summary: "all nodes follow one leader",
    advice:
      "The steps recognize a leader by its append_entries, so the winner of an election must send one with its term, " +
      "even without entries. An election needs a term, a random timeout, and messages to request and to grant a " +
      "vote. Count the candidate's own vote. Answer clients with error 11 until you can serve them.",
  },
  "stable-leader": {
    advice:
      "Reset the election timer on every message from the current leader, and stop the timer on the leader itself. " +
      "Make the shortest election timeout at least twice the heartbeat interval. Schedule heartbeats separately " +
      "for each follower, so that neither client requests nor retries to a dead follower delay them.",
  },
  redirect: { notApplicable: "A follower may proxy a request or answer error 11, and never names the leader." },
  store: {
    advice:
      'Keep a map from keys to values. On the leader, answer a write with write_ok, and a read with read_ok and the "value", ' +
      'or with error 20 if the key is missing. Copy the request\'s "msg_id" to "in_reply_to". A later write of a key ' +
      "replaces the earlier value. Send each response without waiting for another request.",
  },
  "long-catch-up": { notApplicable: "Maelstrom limits neither the size of a message nor the time to catch up." },
  "held-requests": { notApplicable: "Maelstrom's clients time out, so a request may stay unanswered." },
  "no-leader": { notApplicable: "Without a leader, a node may answer error 11 instead of holding the request." },
};

/** Nodes that follow Maelstrom's tutorial have election timeouts of 2 to 4 s, so the progress timeout is doubled. */
export const MAELSTROM_PROTOCOL: StepProtocol = {
  replicas: NODES,
  clients: CLIENTS,
  progressMs: 20_000,
  isGraded: false,
  requestTexts,
  newLines: () => new MaelstromLines({ nodes: NODES, clients: CLIENTS }),
  adapt,
  reword,
};

function adapt({ stricter: _, ...step }: Step): Step {
  const { name, summary, rule, advice } = step;
  const texts = { summary: reword(summary), rule: reword(rule), advice: reword(advice) };
  return { ...step, ...texts, ...TEXT_OVERRIDES[name], protocol: "maelstrom" };
}

/** The workload's schema allows any JSON, but Maelstrom sends integers, and typed nodes accept nothing else. */
function requestTexts(): RequestGenerator {
  const counter = (first: number) => {
    let next = first;
    return () => String(next++);
  };
  return { key: counter(0), value: counter(FIRST_VALUE), mid: counter(1) };
}
