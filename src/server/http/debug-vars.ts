// GET /debug/vars: Go's expvar page, as far as Node has the values. Monitoring agents read it from etcd.
import type { Member } from "../../db/api/index.ts";
import { idText } from "../../db/member/index.ts";
import { openFilesMax } from "../process/open-files.ts";

/** The fields of a member that /debug/vars reports. */
export type DebugVarsMember = Pick<Member, "memberId" | "leader" | "raftTerm" | "status">;

/** Flags whose values are credentials. etcd's --discovery-user takes "name:password". */
const SECRET_FLAG = /^--?(?:discovery-(?:password|user|token)|initial-cluster-token)(?==|$)/;
const URL_PASSWORD = /(?<=:\/\/[^/:]*:)[^/]*(?=@)/g;
const MASK = "***";

/** The endpoint is unauthenticated, so the result must contain no secrets. */
export function debugVars(member: DebugVarsMember): object {
  const { memberId, leader, raftTerm } = member;
  const { heapUsed, heapTotal, rss } = process.memoryUsage();
  const { raftIndex, raftAppliedIndex } = member.status();
  return {
    cmdline: withoutSecrets(process.argv),
    file_descriptor_limit: openFilesMax() ?? 0,
    memstats: {
      Alloc: heapUsed,
      Sys: rss,
      HeapAlloc: heapUsed,
      HeapSys: heapTotal,
      HeapIdle: heapTotal - heapUsed,
      HeapInuse: heapUsed,
    },
    "raft.status": {
      id: idText(memberId),
      term: raftTerm,
      commit: raftIndex,
      lead: idText(leader),
      raftState: leader === memberId ? "StateLeader" : "StateFollower",
      applied: raftAppliedIndex,
    },
  };
}

function withoutSecrets(words: readonly string[]): readonly string[] {
  return words.map((word, index) => {
    const previous = words[index - 1] ?? "";
    if (SECRET_FLAG.test(previous) && !previous.includes("=")) return MASK;
    return SECRET_FLAG.test(word) ? word.replace(/=.*/s, `=${MASK}`) : word.replace(URL_PASSWORD, MASK);
  });
}
