// A split vote: two candidates in the same term, and neither wins.
import { parseActions } from "../user-actions.ts";
import type { Lesson } from "./lesson.ts";

export const splitVote: Lesson = {
  name: "split-vote",
  title: "Two candidates at once",
  plan: {
    seed: "1",
    size: 4,
    acts: parseActions("campaign:a1@300 campaign:a2@300 delay:a1>a4*2:60@344 delay:a2>a3*2:60@344"),
  },
  questions: [
    {
      story: [
        { at: 200, text: "This cluster has four members, and no leader yet." },
        {
          at: 300,
          text: "a1 and a2 start an election at the same moment. Each becomes a candidate and votes for itself.",
        },
      ],
      at: 352,
      question: "a3 will hear from a1 first, and a4 from a2. Who wins term 1?",
      answers: ["a1", "a2", "Neither"],
      correct: 2,
      until: 392,
      reason:
        "Each member votes for the first candidate that asks: a3 for a1, and a4 for a2. That makes 2 votes each, and a majority of four is 3. This is a split vote.",
      rule: "Raft §5.2",
    },
    {
      story: [],
      at: 392,
      question: "All four votes of term 1 are cast. How does the cluster get a leader?",
      answers: ["A timer starts a new term", "a1 and a2 retry in term 1", "An operator has to choose"],
      correct: 0,
      until: 1040,
      reason:
        "Each member waits another random time, and can vote again in term 2. The timers of a3 and a4 run out together, but a1 and a2 both hear from a3 first. a3 wins.",
      rule: "Raft §5.2",
    },
  ],
};
