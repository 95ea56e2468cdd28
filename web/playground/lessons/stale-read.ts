// A deposed leader still stores the old value, and doesn't serve it.
import { parseActions } from "../user-actions.ts";
import type { Lesson } from "./lesson.ts";

export const staleRead: Lesson = {
  name: "stale-read",
  title: "Reading from an old leader",
  plan: {
    seed: "2",
    size: 5,
    acts: parseActions("put:a3:k0:fig@900 pause:a3@1100 cut:a3@1100 put:a4:k0:lime@1900 resume:a3@2100 get:a3:k0@2120"),
  },
  questions: [
    {
      story: [
        { at: 890, text: "a3 leads term 1. A client writes k0=fig, and every member stores it." },
        { at: 1100, text: "a3 is paused and cut off. The others elect a5 for term 2." },
        { at: 1890, text: "A client writes k0=lime, and a5 commits it." },
        { at: 2100, text: "a3 resumes. It has missed all of this, and still acts as the leader." },
      ],
      at: 2130,
      question: "A client asks a3 for k0. What does a3 do?",
      answers: ["It returns fig from its store", "It forwards the request to a5", "It contacts the others first"],
      correct: 2,
      until: 2160,
      reason:
        "A leader can't know whether it has been replaced. Before it answers a read, it sends heartbeats and waits until a majority confirms that it still leads.",
      rule: "Raft §8",
    },
    {
      story: [],
      at: 2160,
      question: "The heartbeats of a3 reach no one. What does the client read in the end?",
      answers: ["fig, from a3", "lime, from another member", "An empty value"],
      correct: 1,
      until: 2760,
      reason:
        "a3 never responds, and steps down. After half a second the client retries at a4, which checks the commit index with a5 and returns lime. The stale value is never read.",
      rule: "Raft §8",
    },
  ],
};
