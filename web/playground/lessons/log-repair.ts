// Log repair: a leader that was cut off holds entries that never committed.
import { parseActions } from "../user-actions.ts";
import type { Lesson } from "./lesson.ts";

export const logRepair: Lesson = {
  name: "log-repair",
  title: "A leader in the minority",
  plan: {
    seed: "2",
    size: 5,
    acts: parseActions(
      "put:a3:k0:fig@900 cut:a1+a3@1100 put:a3:k0:kiwi@1200 put:a3:k1:plum@1410 put:a4:k0:lime@1900 heal:all@3000",
    ),
  },
  questions: [
    {
      story: [
        {
          at: 890,
          text: "A client writes k0=fig. The leader a3 copies the entry to the others, commits it, and confirms the write.",
        },
        { at: 1100, text: "The network splits: a1 and a3 are cut off from the other three." },
      ],
      at: 1195,
      question: "a3 still leads, and a client sends it k0=kiwi. Does a3 confirm the write?",
      answers: ["Yes, once it is on its own disk", "Yes, once a1 has it too", "No, it keeps the client waiting"],
      correct: 2,
      until: 1400,
      reason:
        "An entry can commit only when it is on the disks of a majority. k0=kiwi is on two of five, so a3 can't confirm the write.",
      rule: "Raft §5.3",
    },
    {
      story: [
        { at: 1400, text: "Another client sends k1=plum to a3. It also reaches only a1." },
        { at: 1690, text: "The other three no longer hear from a3. They elect a5 for term 2." },
        { at: 1890, text: "A client writes k0=lime on their side, and a5 commits it." },
      ],
      at: 3000,
      question: "The network heals. What happens to kiwi and plum in the logs of a1 and a3?",
      answers: ["They are replaced", "They move behind lime", "They stay, on a1 and a3 only"],
      correct: 0,
      until: 3240,
      reason:
        "a5 finds the last entry on which the logs agree, and sends its own entries from there on. kiwi and plum never committed, so no client was told that they were written.",
      rule: "Raft §5.3",
    },
  ],
};
