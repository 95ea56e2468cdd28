// Fencing: the holder of a lock stalls, loses the lock, and writes late.
import { parseActions } from "../user-actions.ts";
import type { Lesson } from "./lesson.ts";

export const fencing: Lesson = {
  name: "fencing",
  title: "A lock whose holder stalls",
  plan: {
    seed: "1",
    size: 5,
    acts: parseActions(
      "lease:a3:1:2@900 lock:a3:job:1@1000 lease:a3:2:9@3900 lock:a3:job:2@4500 fenced:a3:job:2:file:new@4800 fenced:a3:job:1:file:old@5000",
    ),
  },
  questions: [
    {
      story: [
        { at: 890, text: "A worker takes lease 1, and must renew it within 2 s." },
        {
          at: 990,
          text: "The worker acquires a lock: it creates the key “job”, attached to its lease, at revision 2.",
        },
      ],
      at: 1100,
      question: "The worker stalls, and doesn't renew lease 1. What happens to the lock?",
      answers: ["It becomes free", "It waits for the worker", "It passes to the leader"],
      correct: 0,
      until: 3070,
      reason:
        "The leader revokes the expired lease, which deletes the key “job”. Otherwise a crashed worker would keep the lock forever. But this worker is alive, and doesn't know that it lost the lock.",
      rule: "Leases, as in etcd",
    },
    {
      story: [
        { at: 3890, text: "A second worker takes lease 2, and locks “job” at revision 4." },
        {
          at: 4790,
          text: "It writes file=new, on the condition that “job” still has revision 4, its fencing token.",
        },
      ],
      at: 4990,
      question: "The first worker wakes up, and writes file=old in the same way. What does “file” hold afterwards?",
      answers: ["old", "new", "old on some members, new on others"],
      correct: 1,
      until: 5070,
      reason:
        "This worker locked “job” at revision 2, and “job” now has revision 4. The entry commits, but its condition fails: every member keeps file=new. A lock alone would not have stopped the write.",
      rule: "Fencing by revision",
    },
  ],
};
