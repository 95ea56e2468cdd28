#!/usr/bin/env python3
"""A correct Raft replica in several designs, to check that tests depend on behaviour, not on one implementation.

Usage: designs.py OPTION[,OPTION...] <port> <id> <other ids...>

  plain       timeouts of 150 to 300 ms, reads by read index, no check-quorum; the base of all other options
  pre-vote    a trial vote precedes each election, and a replica with a live leader grants no votes
  leases      the leader answers gets locally while no other replica can be elected
  forwarding  followers forward requests and relay the answers, instead of redirecting
  batching    a timer appends the queued puts, with one batch in flight at a time
  quiet       an idle leader sends nothing, and followers suspect it only once a client asks
  slow-start  the hello comes after 1 to 4 s, depending on the id
  compressed  messages between replicas have one type, and a payload in zlib and Base64

The leader that commits a put acknowledges it, because the course forbids reading an unacknowledged put. An `ok` is
repeated only if the replica that sent it is cut off or deposed before the others learn of it.

The replica keeps nothing on disk, so it must not be restarted. It campaigns soon after its hello, so it needs --lenient.
"""
import base64
import json
import math
import random
import select
import socket
import sys
import zlib
from collections import defaultdict, deque
from dataclasses import dataclass
from time import monotonic, sleep

OPTIONS = ("plain", "pre-vote", "leases", "forwarding", "batching", "quiet", "slow-start", "compressed")
BROADCAST = NO_LEADER = "FFFF"

ELECTION_TIMEOUT_MIN_S = 0.15
ELECTION_TIMEOUT_MAX_S = 0.3
TICK_S = 0.05  # The interval of heartbeats, retransmissions and batches.
LEASE_S = 0.8 * ELECTION_TIMEOUT_MIN_S
RELAY_TICKS_MAX = 8
FORWARDS_IN_FLIGHT_MAX = 4
APPEND_ENTRIES_MAX = 64
APPEND_BYTES_MAX = 16_000


@dataclass
class Progress:
    """The leader's knowledge of one follower."""

    next_index: int
    match_index: int = 0
    commit_index: int = 0
    sent_at: float = -math.inf  # When the leader sent the latest append.
    confirmed_at: float = -math.inf  # When the leader sent the latest append that the follower answered.


@dataclass
class Read:
    """A get that waits until a majority confirms the leader."""

    request: dict
    arrived_at: float


@dataclass
class Answer:
    """An `ok` on its way to a client."""

    request: dict
    fields: dict
    age_ticks: int = 0


class Replica:
    """The Raft node with its store and socket. It redirects clients to the leader."""

    def __init__(self, options, port, own_id, others):
        self.options = options
        self.id = own_id
        self.others = others
        self.majority = (len(others) + 1) // 2 + 1
        self.simulator = ("127.0.0.1", port)
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self.socket.bind(("127.0.0.1", 0))

        self.role = "follower"
        self.term = 0
        self.voted_for = None
        self.votes = set()
        self.leader = NO_LEADER
        self.leader_heard_at = -math.inf
        self.election_at = math.inf
        self.tick_at = 0

        self.log = [{"term": 0}]  # Index 0 is a sentinel. An entry without "put" is a leader's no-op.
        self.commit_index = 0  # Entries are applied as soon as they commit.
        self.acknowledged_index = 0  # Earlier leaders have acknowledged the puts up to here.
        self.store = {}
        self.progress = {}

        self.waiting = []  # Requests that wait for a live leader.
        self.reads = {}  # By MID.
        self.batch = {}  # The puts that are not in the log yet, by MID.
        self.proposed = {}  # The entries that this replica appended and whose outcome is unknown, by MID.

    # The event loop

    def run(self):
        if "slow-start" in self.options:
            sleep(1 + 3 * sum(other < self.id for other in self.others) / len(self.others))
        self.send(BROADCAST, "hello")
        self.reset_election_timer()
        while True:
            self.check_timers()
            self.serve_waiting()
            timeout_s = max(0, min(self.election_at, self.tick_at) - monotonic())
            if select.select([self.socket], [], [], timeout_s)[0]:
                self.receive(json.loads(self.socket.recv(65535)))

    def check_timers(self):
        if monotonic() >= self.election_at:
            if "pre-vote" in self.options:
                self.start_pre_vote()
            else:
                self.start_election()
        if monotonic() >= self.tick_at:
            self.tick_at = monotonic() + TICK_S
            self.tick()

    def tick(self):
        if self.role == "leader":
            if self.commit_index == self.last_index:
                self.append_batch()
            for follower, progress in self.progress.items():
                if "quiet" not in self.options or self.needs_append(progress):
                    self.send_append(follower)
        elif self.proposed or self.election_at < math.inf:
            self.probe_quiet_leader()

    def receive(self, message):
        if message["type"] in ("get", "put"):
            self.waiting.append({name: value for name, value in message.items() if name not in ("dst", "leader")})
            if not self.has_live_leader() and len(self.waiting) == 1:
                self.probe_quiet_leader()
            return
        if "payload" in message:
            message.update(json.loads(zlib.decompress(base64.b64decode(message["payload"]))))
        if message["type"] == "hello":
            return
        # Dissertation §4.2.3: a request for votes must not depose a live leader.
        disruptive = message["type"] in ("request_vote", "request_pre_vote") and self.sticks_to_leader()
        if message["term"] > self.term and not disruptive:
            self.enter_term(message["term"])
        getattr(self, "on_" + message["type"])(message)

    def send(self, dst, kind, **fields):
        names_itself = self.role == "candidate" and "compressed" not in self.options
        message = {"src": self.id, "dst": dst, "leader": self.id if names_itself else self.leader, "type": kind}
        self.socket.sendto(json.dumps({**message, **fields}).encode(), self.simulator)

    def send_to_peer(self, dst, kind, **fields):
        if "compressed" in self.options:
            payload = zlib.compress(json.dumps({"type": kind, "term": self.term, **fields}).encode())
            self.send(dst, "raft", payload=base64.b64encode(payload).decode())
        else:
            self.send(dst, kind, term=self.term, **fields)

    # Elections

    def reset_election_timer(self):
        self.election_at = monotonic() + random.uniform(ELECTION_TIMEOUT_MIN_S, ELECTION_TIMEOUT_MAX_S)

    def start_election_timer(self):
        """Leaves a running timer alone, so that a candidate that cannot win doesn't delay one that can."""
        if self.election_at == math.inf:
            self.reset_election_timer()

    def has_live_leader(self):
        return self.leader != NO_LEADER and monotonic() < self.leader_heard_at + 1.5 * TICK_S

    def sticks_to_leader(self):
        """Leases rely on this: after an append, a follower grants no vote for the minimum election timeout."""
        if not self.options & {"pre-vote", "leases"}:
            return False
        return self.role == "leader" or monotonic() < self.leader_heard_at + ELECTION_TIMEOUT_MIN_S

    def probe_quiet_leader(self):
        if "quiet" in self.options and self.leader in self.others:
            self.start_election_timer()
            self.send_to_peer(self.leader, "ping")

    def on_ping(self, message):
        if self.role == "leader":
            self.send_append(message["src"])

    def enter_term(self, term):
        self.term, self.role, self.voted_for, self.leader = term, "follower", None, NO_LEADER
        self.waiting += [*self.batch.values(), *(read.request for read in self.reads.values())]
        self.batch, self.reads, self.progress = {}, {}, {}
        self.start_election_timer()

    def start_pre_vote(self):
        self.role, self.leader = "pre-candidate", NO_LEADER
        self.request_votes("request_pre_vote")

    def start_election(self):
        self.enter_term(self.term + 1)
        self.role, self.voted_for = "candidate", self.id
        self.request_votes("request_vote")

    def request_votes(self, kind):
        self.votes = {self.id}
        self.reset_election_timer()
        self.send_to_peer(BROADCAST, kind, last_log_index=self.last_index, last_log_term=self.log[-1]["term"])

    def is_electable(self, message):
        # §5.4.1: the later last term wins, and then the longer log.
        up_to_date = (message["last_log_term"], message["last_log_index"]) >= (self.log[-1]["term"], self.last_index)
        return message["term"] == self.term and up_to_date and not self.sticks_to_leader()

    def on_request_pre_vote(self, message):
        self.send_to_peer(message["src"], "pre_vote", granted=self.is_electable(message))
        # The sender suspects the leader. If it is right but cannot win, another replica has to campaign.
        self.probe_quiet_leader()
        self.on_ping(message)

    def on_request_vote(self, message):
        granted = self.is_electable(message) and self.voted_for in (None, message["src"])
        if granted:
            self.voted_for = message["src"]
            self.reset_election_timer()
        self.send_to_peer(message["src"], "vote", granted=granted, commit_index=self.commit_index)

    def on_pre_vote(self, message):
        if self.role == "pre-candidate" and self.count_vote(message) >= self.majority:
            self.start_election()

    def on_vote(self, message):
        self.acknowledged_index = max(self.acknowledged_index, message["commit_index"])
        if self.role == "candidate" and self.count_vote(message) >= self.majority:
            self.become_leader()

    def count_vote(self, message):
        if message["granted"] and message["term"] == self.term:
            self.votes.add(message["src"])
        return len(self.votes)

    def become_leader(self):
        print(f"leader of term {self.term}", flush=True)
        self.role, self.leader, self.election_at = "leader", self.id, math.inf
        self.progress = {follower: Progress(next_index=len(self.log)) for follower in self.others}
        # §8: a no-op commits the inherited entries.
        self.log.append({"term": self.term})
        self.send_appends()

    # Replication

    @property
    def last_index(self):
        return len(self.log) - 1

    def needs_append(self, progress):
        lags = progress.match_index < self.last_index or progress.commit_index < self.commit_index
        return lags or any(read.arrived_at >= progress.confirmed_at for read in self.reads.values())

    def send_appends(self):
        """Between ticks, each follower has one append in flight, so a burst of requests cannot flood it."""
        for follower, progress in self.progress.items():
            if progress.confirmed_at == progress.sent_at and self.needs_append(progress):
                self.send_append(follower)

    def send_append(self, follower):
        progress = self.progress[follower]
        previous = progress.next_index - 1
        entries = self.log[progress.next_index : progress.next_index + APPEND_ENTRIES_MAX]
        while len(entries) > 1 and len(json.dumps(entries)) > APPEND_BYTES_MAX:
            entries = entries[: len(entries) // 2]
        progress.sent_at = monotonic()
        self.send_to_peer(
            follower,
            "append_entries",
            prev_log_index=previous,
            prev_log_term=self.log[previous]["term"],
            entries=entries,
            leader_commit=self.commit_index,
            sent_at=progress.sent_at,
        )

    def on_append_entries(self, message):
        if message["term"] < self.term:
            self.send_to_peer(message["src"], "append_reply", success=False)
            return
        self.role, self.leader, self.leader_heard_at = "follower", message["src"], monotonic()
        if "quiet" in self.options:
            self.election_at = math.inf
        else:
            self.reset_election_timer()
        previous = message["prev_log_index"]
        success = previous <= self.last_index and self.log[previous]["term"] == message["prev_log_term"]
        if success:
            for index, entry in enumerate(message["entries"], previous + 1):
                # §5.3: only a conflict truncates the log. A delayed append must not.
                if index > self.last_index or self.log[index]["term"] != entry["term"]:
                    self.log[index:] = [entry]
            match_index = previous + len(message["entries"])
            self.commit(min(message["leader_commit"], match_index))
        self.send_to_peer(
            self.leader,
            "append_reply",
            success=success,
            match_index=match_index if success else 0,
            commit_index=self.commit_index,
            sent_at=message["sent_at"],
        )

    def on_append_reply(self, message):
        # A reply without `sent_at` rejects an append of an earlier term.
        if self.role != "leader" or message["term"] != self.term or "sent_at" not in message:
            return
        progress = self.progress[message["src"]]
        progress.confirmed_at = max(progress.confirmed_at, message["sent_at"])
        progress.commit_index = max(progress.commit_index, message["commit_index"])
        # Committed entries match in every log, so one rejection is enough to find a common prefix.
        progress.match_index = max(progress.match_index, message["match_index"], message["commit_index"])
        progress.next_index = progress.match_index + 1
        self.advance_commit()
        self.serve_reads()
        # This also spreads a new commit index, so that a successor doesn't acknowledge the same puts again.
        self.send_appends()

    def reached_by_majority(self, follower_values):
        """The highest value that a majority has reached. The leader is ahead of all its followers."""
        return sorted(follower_values, reverse=True)[self.majority - 2]

    def advance_commit(self):
        index = self.reached_by_majority(progress.match_index for progress in self.progress.values())
        # §5.4.2: only an entry of the current term commits by counting replicas.
        if index > self.commit_index and self.log[index]["term"] == self.term:
            self.commit(index)

    def commit(self, index):
        while self.commit_index < index:
            self.commit_index += 1
            put = self.log[self.commit_index].get("put")
            if put is None:
                continue
            self.store[put["key"]] = put["value"]
            self.proposed.pop(put["MID"], None)
            if self.role == "leader" and self.commit_index > self.acknowledged_index:
                self.answer(put)
        # A deposed leader's put may still commit until a later term does. An earlier retry could apply it twice.
        for mid, entry in list(self.proposed.items()):
            if entry["term"] < self.log[self.commit_index]["term"]:
                self.waiting.append(self.proposed.pop(mid)["put"])

    # Clients

    def serve_waiting(self):
        if self.role != "leader" and not self.has_live_leader():
            return
        requests, self.waiting = self.waiting, []
        for request in requests:
            if self.role != "leader":
                self.pass_to_leader(request)
            elif request["type"] == "put":
                self.propose(request)
            else:
                self.read(request)

    def pass_to_leader(self, request):
        self.send(request["src"], "redirect", MID=request["MID"])

    def answer(self, request, **fields):
        self.send(request["src"], "ok", MID=request["MID"], **fields)

    def propose(self, put):
        self.batch[put["MID"]] = put
        if "batching" not in self.options:
            self.append_batch()
            self.send_appends()

    def append_batch(self):
        for mid, put in self.batch.items():
            self.proposed[mid] = {"term": self.term, "put": put}
            self.log.append(self.proposed[mid])
        self.batch = {}

    def read(self, get):
        self.reads.setdefault(get["MID"], Read(get, arrived_at=monotonic()))
        self.serve_reads()
        self.send_appends()

    def serve_reads(self):
        """Dissertation §6.4. The store is always at the commit index, so it has reached every read index."""
        if self.log[self.commit_index]["term"] != self.term:
            return
        leads_until = self.reached_by_majority(progress.confirmed_at for progress in self.progress.values())
        if "leases" in self.options:
            leads_until += LEASE_S
        for mid, read in list(self.reads.items()):
            if read.arrived_at < leads_until:
                del self.reads[mid]
                self.answer(read.request, value=self.store.get(read.request["key"], ""))


class ForwardingReplica(Replica):
    """A replica that forwards requests, with its id in "via", until it can relay their answers.

    A client must see its answers in the order of execution, so the leader holds later ones until a relay is confirmed.
    If the follower stays silent, the leader answers the client directly.
    """

    def __init__(self, *arguments):
        super().__init__(*arguments)
        self.forwarded = {}  # The unanswered requests that this replica forwarded, by MID.
        self.answers = defaultdict(deque)  # By client. Only the first of each queue is in flight.
        self.answered = set()  # MIDs.

    def tick(self):
        super().tick()
        if self.role == "leader" or self.has_live_leader():
            self.waiting += self.forwards_in_flight()
        elif self.forwarded:
            self.probe_quiet_leader()
        for queue in self.answers.values():
            for answer in queue:
                answer.age_ticks += 1
            self.send_answers(queue)

    def pass_to_leader(self, request):
        request = {"via": self.id, **request}
        # Another follower's request is dropped here, because that follower retries it.
        if request["via"] == self.id and request["MID"] not in self.answered:
            self.forwarded[request["MID"]] = request
            if request in self.forwards_in_flight():
                self.send_to_peer(self.leader, "forward", request=request)

    def forwards_in_flight(self):
        return list(self.forwarded.values())[:FORWARDS_IN_FLIGHT_MAX]

    def on_forward(self, message):
        if message["request"]["MID"] in self.answered:
            self.confirm_answered(message)
        elif self.role == "leader":
            self.waiting.append(message["request"])

    def propose(self, put):
        """A retried put must not enter the log twice."""
        mids = [entry.get("put", {}).get("MID") for entry in self.log]
        if put["MID"] not in mids:
            super().propose(put)
        elif mids.index(put["MID"]) <= self.commit_index:
            self.answer(put)

    def answer(self, request, **fields):
        queue = self.answers[request["src"]]
        queue.append(Answer(request, fields))
        if len(queue) == 1:
            self.send_answers(queue)

    def send_answers(self, queue):
        while queue:
            answer = queue[0]
            via = answer.request.get("via", self.id)
            if via != self.id and answer.request["MID"] not in self.answered and answer.age_ticks < RELAY_TICKS_MAX:
                self.send_to_peer(via, "relay", request=answer.request, fields=answer.fields)
                return
            self.answer_once(answer.request, answer.fields)
            queue.popleft()

    def answer_once(self, request, fields):
        if request["MID"] not in self.answered:
            super().answer(request, **fields)
        self.note_answered(request["MID"])

    def note_answered(self, mid):
        self.answered.add(mid)
        if self.forwarded.pop(mid, None):
            self.waiting += self.forwards_in_flight()[FORWARDS_IN_FLIGHT_MAX - 1 :]

    def on_relay(self, message):
        self.answer_once(message["request"], message["fields"])
        self.confirm_answered(message)

    def confirm_answered(self, message):
        self.send_to_peer(message["src"], "answered", request=message["request"])

    def on_answered(self, message):
        request = message["request"]
        if request["MID"] not in self.answered:
            self.note_answered(request["MID"])
            self.send_answers(self.answers[request["src"]])


def main():
    if len(sys.argv) < 5:
        sys.exit(__doc__)
    names, port, own_id, *others = sys.argv[1:]
    options = set(names.split(","))
    if not options.issubset(OPTIONS):
        sys.exit(f"unknown option in {names}; choose from {', '.join(OPTIONS)}")
    design = ForwardingReplica if "forwarding" in options else Replica
    design(options, int(port), own_id, others).run()


if __name__ == "__main__":
    main()
