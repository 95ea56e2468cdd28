// Figure 8 of the Raft paper: an entry of an older term is on a majority of disks, and is lost all the same.
import { parseActions } from "../user-actions.ts";
import { type Lesson, withSingleEntries } from "./lesson.ts";

export const figure8: Lesson = {
  name: "figure-8",
  title: "An entry of an older term",
  plan: {
    seed: "1",
    size: 5,
    opened: withSingleEntries("1"),
    acts: parseActions(
      "campaign:a1@100 cut:a1+a2@1600 put:a1:k0:fig@1620 crash:a1@1690 campaign:a5@2205 cut:a5@2300 crash:a5@2330 " +
        "heal:all@2400 restart:a1@2400 campaign:a1@2805 campaign:a1@2850 cut:a1@3030 crash:a1@3030 " +
        "heal:all@3060 restart:a5@3060 campaign:a5@3470 campaign:a5@3530",
    ),
  },
  questions: [
    {
      story: [
        { at: 1600, text: "a1 leads term 1. It copies k0=fig to a2 only, and crashes." },
        { at: 2200, text: "a5 wins term 2. It appends an entry that reaches no other member, and crashes too." },
        { at: 2400, text: "The network heals. a1 restarts, and wins term 3." },
        { at: 2940, text: "a1 appends an entry of term 3, which reaches a2. Then it sends fig to a3 and a4." },
      ],
      at: 3010,
      question: "fig is on 4 of 5 disks. When a3 and a4 acknowledge it, does a1 commit fig?",
      answers: ["Yes, 4 of 5 are a majority", "No, a majority isn't enough here"],
      correct: 1,
      until: 3026,
      reason:
        "a1 has both acknowledgements, and doesn't commit. A leader counts copies only for entries of its own term. fig is from term 1, and must wait for the entry of term 3, which is on two disks.",
      rule: "Raft §5.4.2",
    },
    {
      story: [{ at: 3026, text: "a1 crashes before its entry of term 3 reaches a3 or a4. Then a5 restarts." }],
      at: 3100,
      question: "a5 has never seen fig, and has an entry of term 2 in its place. Can a5 win an election?",
      answers: ["No, most members have fig", "Yes, a3 and a4 would vote for it", "No, the log of a2 is longer"],
      correct: 1,
      until: 3770,
      reason:
        "Voters compare the terms of the last entries first, and term 2 beats term 1. a5 wins, and replaces fig on every running member. Had a1 committed fig, a committed write would now be lost.",
      rule: "Raft §5.4.1, Figure 8",
    },
  ],
};
