// The first election of a cluster.
import { parseActions } from "../user-actions.ts";
import type { Lesson } from "./lesson.ts";

export const election: Lesson = {
  name: "election",
  title: "Electing a leader",
  // Two votes are late, so that a3 visibly wins without them.
  plan: { seed: "1", size: 5, acts: parseActions("delay:a4>a3*2:60@618 delay:a5>a3*2:60@618") },
  questions: [
    {
      story: [
        { at: 0, text: "Five servers, called members, must agree on one log. For that they need a leader." },
        { at: 250, text: "Each member waits to hear from a leader, while its election timer runs down." },
      ],
      at: 530,
      question: "The election timer of a3 is about to expire. What does a3 do?",
      answers: ["It declares itself the leader", "It asks the others for votes", "It waits for a1, the first member"],
      correct: 1,
      until: 596,
      reason:
        "Timeouts are random, and a3 has the shortest. It first asks whether the others would vote for it (the pre-vote). Then it starts term 1 as a candidate, and requests their votes.",
      rule: "Raft §5.2",
    },
    {
      story: [],
      at: 596,
      question: "a3 has voted for itself. How many more votes does it need to lead?",
      answers: ["One more", "Two more", "All four"],
      correct: 1,
      until: 640,
      reason:
        "With the votes of a1 and a2, a3 has three of five, a majority, and doesn't wait for the rest. Any two majorities share a member, and each member votes only once per term. So a term can't have two leaders.",
      rule: "Raft §5.2",
    },
  ],
};
