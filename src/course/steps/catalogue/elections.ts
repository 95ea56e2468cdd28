// The first steps, which need no log: the protocol, timers and elections.
import { count, durationText, listText } from "../../../lab/explain/index.ts";
import type { CourseAddress } from "../../protocol.ts";
import { assume, failAsStuck, failAsWrong, type Script } from "../attempt.ts";
import type { Cluster, Group } from "../cluster.ts";
import { type TrackedPut, track } from "../staging/entries.ts";
import { awaitAcceptedLeader, awaitLeader, watchLeader } from "../staging/leaders.ts";
import { answerText } from "../staging/requests.ts";
import { awaitHellos, startElected } from "../staging/start.ts";
import { REACTION_MS, ROUND_TRIP_MS } from "../staging/times.ts";
import type { Step } from "../step.ts";
import { isOk } from "../step-client.ts";
import { containsValue } from "../traffic.ts";

/** How long to wait for the heartbeats of an idle leader. */
const IDLE_MS = 4000;

/** Machine load can cause a leader change, but is unlikely to cause this many in a row. */
const LEADERS_MAX = 4;

export const hello: Step = {
  name: "hello",
  summary: "every replica says hello, and keeps running",
  rule: "A replica's first message is a hello, from which the simulator learns its port (the course's protocol).",
  symptoms: ["wrong", "protocol", "exited"],
  advice:
    "Your program's arguments are a port, its own ID and the other replicas' IDs. Open a UDP socket, and send one " +
    'JSON object to that port on 127.0.0.1, with your ID as "src", FFFF as "dst" and "leader", and hello as ' +
    '"type". Then keep receiving on the same socket.',
  *run(cluster) {
    cluster.describe("Five replicas were started.");
    cluster.beginTest();
    yield* awaitHellos(cluster);
    yield* cluster.sleep(REACTION_MS);
  },
};

export const elect: Step = {
  name: "elect",
  summary: "all replicas name one leader",
  rule:
    "A follower that hears from no leader within its randomized election timeout starts a new term and requests " +
    "votes. It becomes the leader once a majority has voted for it (§5.2).",
  symptoms: ["stuck"],
  advice:
    "Add a term, a random election timeout, and messages to request and grant votes. Count the candidate's own " +
    "vote, remain a candidate until you see a leader or a higher term, " +
    'and have the winner notify the other replicas. Set the "leader" field of every message to the leader\'s ' +
    'ID, or to FFFF if the leader is unknown. Respond to clients with "fail" for now; the step `no-leader` ' +
    "replaces this later.",
  lesson: "election",
  *run(cluster) {
    yield* awaitHellos(cluster);
    cluster.describe("Five replicas said hello, and all their messages were delivered.");
    cluster.beginTest();
    yield* startElected(cluster);
  },
};

export const heartbeat: Step = {
  name: "heartbeat",
  summary: "an idle leader sends heartbeats",
  rule: "A leader repeats its heartbeats while idle, so that its followers don't time out (§5.2).",
  symptoms: ["stuck"],
  advice:
    "Have the leader send every follower a message several times per election timeout. Wait for a datagram only " +
    "until the next timer is due, because a blocking receive without a timeout keeps your timers from firing.",
  stricter: "The grader's clients send requests constantly, which wakes up even a replica whose timers don't work.",
  *run(cluster) {
    let { leader } = yield* startElected(cluster);
    describePolls(cluster);
    cluster.describe("A leader was elected, and then no client sent a request.");
    cluster.beginTest();
    const tenures: string[] = [];
    while (tenures.length < LEADERS_MAX) {
      const isDeposed = watchLeader(cluster, leader);
      yield* cluster.sleep(REACTION_MS / 2);
      const neglectedFollowers = watchHeartbeats(cluster, leader);
      yield* cluster.until(() => neglectedFollowers().length === 0 || isDeposed(), { timeoutMs: IDLE_MS });
      if (neglectedFollowers().length === 0) return;
      const shortfall = `${leader} sent fewer than two heartbeats to ${listText(neglectedFollowers())}`;
      if (!isDeposed())
        return yield* requireTimers(cluster, `The idle leader ${shortfall} in ${durationText(IDLE_MS)}.`);
      tenures.push(shortfall);
      cluster.describe(`An election interrupted ${leader}.`);
      const requestsBefore = cluster.client.requests.length;
      leader = yield* awaitLeader(cluster);
      describePolls(cluster, requestsBefore);
    }
    failAsStuck(
      `${LEADERS_MAX} idle leaders in a row were interrupted by an election. Until then, ${tenures.join("; ")}.`,
    );
  },
};

export const reElect: Step = {
  name: "re-elect",
  summary: "a dead leader is replaced",
  rule:
    "Every election starts a new term, in which each replica can vote again. If an election has no winner, it " +
    "times out and a new election starts (§5.2).",
  symptoms: ["stuck"],
  advice:
    "Keep the election timer running on followers and candidates, and use a new term and a new random timeout each time. Clear " +
    "votedFor whenever the term increases, even on a candidate. Three of five votes are enough, including the " +
    "candidate's own. If voters compare logs, send your real last index and term, and accept an equal log.",
  lesson: "split-vote",
  *run(cluster) {
    const { leader } = yield* startElected(cluster);
    cluster.kill(leader);
    cluster.describe(`The leader ${leader} was killed.`);
    cluster.beginTest();
    const successor = yield* awaitLeader(cluster);
    cluster.kill(successor);
    cluster.describe(`Its successor ${successor} was killed too, which left three of the five replicas.`);
    yield* awaitLeader(cluster);
  },
};

export const followerTimer: Step = {
  name: "follower-timer",
  summary: "a follower times out when nothing arrives",
  rule: "A follower that receives nothing for an election timeout starts an election (§5.2).",
  symptoms: ["stuck"],
  advice:
    "In every role, wait for a datagram only until the next timer is due. Check the election timer after each wait, " +
    "even if nothing has arrived.",
  stricter: "The grader's clients send requests constantly, which wakes up a follower that waits without a timeout.",
  *run(cluster) {
    const { leader, followers } = yield* startElected(cluster);
    describePolls(cluster);
    cluster.kill(leader);
    cluster.describe(`The leader ${leader} was killed, and no client sent a request.`);
    cluster.beginTest();
    // The last replies to the leader may be broadcasts, which look like vote requests.
    yield* cluster.sleep(ROUND_TRIP_MS);
    const campaigns = cluster.traffic.startCounting("campaigns");
    const timeoutMs = cluster.timeoutMs / 2;
    if (yield* cluster.until(() => campaigns(...followers) > 0, { timeoutMs })) return;
    yield* requireTimers(cluster, `No idle follower started an election within ${durationText(timeoutMs)}.`);
  },
};

export const stableLeader: Step = {
  name: "stable-leader",
  summary: "a healthy leader keeps leading",
  rule:
    "A follower does not start an election as long as it hears from the leader (§5.2). The heartbeat interval must " +
    "be much shorter than the election timeout (§5.6).",
  symptoms: ["stuck"],
  advice:
    "Reset the election timer on every message from the current leader, and stop the timer on the leader itself. " +
    "Make the shortest election timeout several times as long as the heartbeat interval. Client requests must not " +
    "delay heartbeats.",
  stricter: "Unnecessary elections add messages and latency in the test configs, but don't directly fail a run.",
  *run(cluster) {
    const { leader: first } = yield* startElected(cluster);
    cluster.kill(first);
    const electionMs = cluster.clock.stopwatch();
    let leader = yield* awaitLeader(cluster);
    const timeoutMs = Math.min(Math.max(1000, 2.5 * electionMs()), cluster.timeoutMs);
    cluster.describe(
      `To measure the election timeout, ${first} was killed. It was replaced in ${durationText(electionMs())}.`,
    );
    cluster.describe(
      `The leader then had to remain stable for ${durationText(timeoutMs)} with client requests, and for the same ` +
        "time without them.",
    );
    cluster.beginTest();
    // A stall delays the heartbeats, so one long stall can depose a correct leader, however long its tenure was.
    const toleratedStallMs = electionMs() / 2;
    const tenures: string[] = [];
    for (let leaders = 0; tenures.length < LEADERS_MAX; leaders++) {
      assume(leaders < 3 * LEADERS_MAX, "The leader kept changing, but mostly because the test runner stalled.");
      const hasRunnerStalled = cluster.clock.watchStalls(toleratedStallMs);
      const tenureMs = cluster.clock.stopwatch();
      const isDeposed = watchLeader(cluster, leader);
      yield* cluster.until(isDeposed, { timeoutMs, polling: [leader] });
      yield* cluster.until(isDeposed, { timeoutMs });
      const tenure = `${leader} after ${durationText(tenureMs())}`;
      const isCausedByStall = hasRunnerStalled();
      // Idle replicas may not reveal a new leader, so ask them.
      const current = yield* awaitLeader(cluster);
      if (current === leader && !isDeposed()) return;
      if (!isCausedByStall) tenures.push(tenure);
      leader = current;
    }
    failAsStuck(`No message was lost, but each leader was replaced or started a new election: ${listText(tenures)}.`);
  },
};

export const redirect: Step = {
  name: "redirect",
  summary: "followers send clients to the leader",
  rule: "A replica that is not the leader rejects client requests, and tells the client who the leader is (§8).",
  symptoms: ["stuck", "protocol"],
  advice:
    'On a follower, answer a request with the type "redirect", the request\'s "MID", and the leader\'s id in "leader". ' +
    "The leader itself never redirects. Forwarding the request to the leader is also correct.",
  *run(cluster) {
    const { leader, followers } = yield* startElected(cluster);
    const isDeposed = watchLeader(cluster, leader);
    const atLeader = cluster.client.put(leader);
    const puts = followers.map((id) => track(cluster, cluster.client.put(id)));
    cluster.describe(`All replicas named ${leader} as the leader, and each received a put.`);
    cluster.beginTest();
    const reachesLeader = ({ request, sentTo }: TrackedPut) =>
      isOk(request) || sentTo.has(leader) || (request.answer?.type === "redirect" && request.answer.leader === leader);
    yield* cluster.until(() => puts.every((put) => put.request.answer ?? reachesLeader(put)) || isDeposed());
    yield* cluster.until(() => atLeader.answer, { timeoutMs: REACTION_MS });
    assume(!isDeposed(), `${leader} lost leadership during the step.`);
    const misrouted = puts.find((put) => !reachesLeader(put))?.request;
    if (misrouted !== undefined)
      failAsStuck(`The put sent to the follower ${misrouted.to} got ${answerText(misrouted)}.`);
    if (atLeader.answer?.type !== "redirect") return;
    // A new leader may still have been busy with the entries of earlier terms.
    yield* cluster.sleep(5 * REACTION_MS);
    const again = cluster.client.put(leader);
    yield* cluster.until(() => again.answer, { timeoutMs: 5 * REACTION_MS });
    assume(!isDeposed(), `${leader} lost leadership during the step.`);
    if (again.answer?.type === "redirect") failAsStuck(`A put sent to the leader itself got ${answerText(again)}.`);
  },
};

export const stepDown: Step = {
  name: "step-down",
  summary: "a replaced leader becomes a follower",
  rule: "A replica that sees a higher term adopts it, and becomes a follower. It rejects messages of a lower term (§5.1).",
  symptoms: ["stuck"],
  advice:
    "Include the term in every message between replicas. When a message arrives, first compare its term with your " +
    "own. Do this in every role, and for replies too.",
  stricter:
    "The grader does not delay messages, and detects a second leader only through incorrect or missing responses.",
  *run(cluster) {
    const { leader, followers } = yield* startElected(cluster);
    const heldFor = holdOneRound(cluster, leader);
    yield* cluster.until(() => heldFor.size > 0, { polling: [leader] });
    assume(heldFor.size > 0, `${leader} sent no messages to its followers.`);
    cluster.describe(`The last messages of the leader ${leader} were delayed, and all others to or from it dropped.`);
    const successor = yield* awaitLeader(cluster, followers);
    cluster.release();
    const puts = cluster.except(leader, successor).map((id) => track(cluster, cluster.client.put(id)));
    cluster.describe(
      `The other replicas elected ${successor}. Each of its followers then received the delayed messages and a put.`,
    );
    cluster.beginTest();
    yield* cluster.until(() => puts.every(({ request }) => request.answer), { timeoutMs: 2 * REACTION_MS });
    const staleFollowers = puts
      .filter(({ request, sentTo }) => request.answer?.leader === leader || (sentTo.has(leader) && sentTo.size === 1))
      .map(({ request }) => request.to);
    if (staleFollowers.length > 0)
      failAsStuck(
        `${listText(staleFollowers)} referred the put to ${leader}, whose messages were still being dropped.`,
      );
    cluster.stopIntercepting();
    cluster.describe("Normal message delivery resumed.");
    yield* awaitLeader(cluster);
  },
};

export const minorityLoses: Step = {
  name: "minority-loses",
  summary: "a minority cannot elect a leader",
  rule: "A candidate wins only with the votes of a majority of the whole cluster, all in the same term (§5.2).",
  symptoms: ["wrong"],
  advice:
    "Require three of five votes, no matter how many replicas seem to be alive. Count only granted votes, and " +
    "reset the count to the candidate's own vote at the start of every election.",
  stricter: "The grader detects a second leader only if a client receives an incorrect response.",
  lesson: "election",
  *run(cluster) {
    const { traffic } = cluster;
    const minority = (yield* startElected(cluster)).followers.slice(0, 2);
    // Votes from before the partition could legitimately elect one of the two, so check that both are still followers.
    assume(!minority.includes(yield* awaitLeader(cluster)), "The leader changed before the partition was created.");
    const campaigns = traffic.startCounting("campaigns");
    cluster.cutOff(...minority);
    cluster.describe(`The followers ${listText(minority)} were cut off from the other three.`);
    cluster.beginTest();
    const winner = () => minority.find((id) => campaigns(id) > 0 && traffic.activityOf(id).lastActedAsLeader);
    yield* cluster.until(() => winner() ?? campaigns(...minority) >= 4, { polling: minority });
    const leader = yield* cluster.until(winner, { timeoutMs: REACTION_MS });
    assume(campaigns(...minority) > 0, "Neither follower appeared to start an election.");
    if (leader === undefined) return;
    yield* awaitAcceptedLeader(cluster, leader, minority);
    failAsWrong(
      `${leader} started an election in which it could receive at most two votes. It then acted as the leader, and ` +
        "both replicas in the minority named it as their leader.",
    );
  },
};

/**
 * Returns a function that lists the followers to which `leader` has sent fewer than two heartbeats since this call.
 * The leader may still be replicating the puts with which the step found it. The first message that carries such a
 * put to a follower is not a heartbeat.
 */
function watchHeartbeats(cluster: Cluster, leader: CourseAddress): () => Group {
  const values = cluster.client.requests.filter(({ type }) => type === "put").map(({ value }) => value);
  const followers = cluster.except(leader).map((id) => ({ id, unsent: values, heartbeats: 0 }));
  cluster.intercept(({ from, to, message }) => {
    const follower = followers.find(({ id }) => id === to);
    if (from !== leader || follower === undefined || !cluster.traffic.isFromLeader(from, message)) return "pass";
    const text = JSON.stringify(message);
    const unsent = follower.unsent.filter((value) => !containsValue(text, value));
    if (unsent.length === follower.unsent.length) follower.heartbeats++;
    follower.unsent = unsent;
    return "pass";
  });
  return () => followers.filter(({ heartbeats }) => heartbeats < 2).map(({ id }) => id);
}

/**
 * Delays the leader's next message to each follower, and drops all other messages to or from the leader. Returns a live
 * set of the followers that have a delayed message.
 */
function holdOneRound(cluster: Cluster, leader: CourseAddress): ReadonlySet<CourseAddress> {
  const heldFor = new Set<CourseAddress>();
  cluster.intercept(({ from, to, message }) => {
    if (from !== leader) return to === leader ? "lose" : "pass";
    if (heldFor.has(to) || !cluster.traffic.isFromLeader(from, message)) return "lose";
    heldFor.add(to);
    return "hold";
  });
  return heldFor;
}

/** Checks that timers fire while a client request is pending. If they do, the cluster may be silent while idle. */
function* requireTimers(cluster: Cluster, observation: string): Script {
  cluster.connect();
  for (const id of cluster.running) cluster.client.put(id);
  cluster.describe(`${observation} Then all replicas were disconnected, and each received one put.`);
  yield* cluster.sleep(REACTION_MS);
  const messages = cluster.traffic.startCounting("messages");
  if (!(yield* cluster.until(() => messages(...cluster.running) > 0))) {
    const time = durationText(cluster.timeoutMs);
    failAsStuck(
      `The replicas received no datagrams for ${time}, and sent no heartbeat, retry or vote request in that time.`,
    );
  }
  cluster.notes.push(`${observation} This is allowed, because the timers did fire while a client request was pending.`);
}

/** Reports the requests that the wait for a leader has sent, because a replica may still crash on one of them. */
function describePolls(cluster: Cluster, requestsBefore = 0): void {
  const polls = cluster.client.requests.length - requestsBefore;
  if (polls > 0) cluster.describe(`Clients sent ${count(polls, "put")} while they waited for a leader.`);
}
