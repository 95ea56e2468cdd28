// The cost of the cluster page's recorder to a member: CPU time per turn, per message and per call.
// Usage: node bench/recorder.ts
import { Recorder } from "../src/server/ui/recorder.ts";

const STEPS = 200_000;
const ROUNDS = 5;

const PUT = { service: "etcdserverpb.KV", name: "Put" };
const replica = {
  role: "leader" as const,
  isLearner: false,
  term: 7,
  leader: "a",
  commitIndex: 5,
  appliedIndex: 5,
  lastIndex: 6,
  entryAt: () => ({ term: 7 }),
};
const append = {
  type: "AppendEntries" as const,
  from: "b",
  to: "a",
  term: 7,
  prevLogIndex: 5,
  prevLogTerm: 7,
  entries: [],
  leaderCommit: 5,
  sentAt: 0,
  round: 0,
  replyWanted: true,
};

/** The inputs are reused, so only the recorder's own allocations count. */
const WORKLOADS: Readonly<Record<string, (recorder: Recorder, step: number) => void>> = {
  "turn, nothing changed": (recorder) => recorder.observe(replica),
  "turn, log grew": (recorder, step) => {
    replica.lastIndex = step;
    recorder.observe(replica);
  },
  "message, 20,000 per second (sampled)": (recorder, step) => {
    append.sentAt = step / 20;
    recorder.received(append);
  },
  "message, 10 per second (all kept)": (recorder, step) => {
    append.sentAt = step * 100;
    recorder.received(append);
  },
  "call (sampled)": (recorder) => recorder.called(PUT, 0, 1.5),
};

for (const [name, work] of Object.entries(WORKLOADS)) {
  const rounds = Array.from({ length: ROUNDS }, () => nsPerStep(work)).sort((one, other) => one - other);
  console.log(`${name.padEnd(38)}${(rounds[ROUNDS >> 1] ?? 0).toFixed(0).padStart(5)} ns`);
}

/** Processor time, garbage collection included: other programs on the machine don't count. */
function nsPerStep(work: (recorder: Recorder, step: number) => void): number {
  const recorder = new Recorder();
  const before = process.cpuUsage();
  for (let step = 0; step < STEPS; step++) work(recorder, step);
  const { user, system } = process.cpuUsage(before);
  return ((user + system) * 1000) / STEPS;
}
