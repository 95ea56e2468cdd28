#!/usr/bin/env python3
"""A plain Raft replica, as a student might write it. Every request becomes an entry of the log, gets too.

raft.py [MISTAKE] <port> <own id> <other ids...>, where MISTAKE is one of

  outdated-vote    votes for candidates whose log lacks entries of its own
  stubborn-leader  never steps down
  early-answer     answers before anything is replicated
  forgetful        keeps nothing on disk
  rare-exception   raises an exception when log entries conflict
"""
import json, os, random, select, socket, sys, time

HEARTBEAT = 0.1
ELECTION = (0.5, 1.0)
ENTRIES_MAX = 50
NOBODY = "FFFF"


class Replica:
    def __init__(self, mistake, port, me, others):
        self.mistake, self.port, self.me, self.others = mistake, port, me, others
        self.socket = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        # Persistent state. Every log starts with the same sentinel entry.
        self.term, self.voted_for, self.log = 0, None, [{"term": 0, "type": "noop"}]
        self.commit = 0
        self.applied, self.store = 0, {}
        self.role, self.leader, self.votes = "follower", NOBODY, set()
        self.waiting = []  # requests that came while no leader was known
        self.mine = {}  # entries that this replica appended as leader, by index
        self.next, self.match, self.heard = {}, {}, {}
        is_restart = self.open_journal()
        self.send(NOBODY, "hello")
        # The others may not have said hello yet.
        self.deadline = time.time() + (0 if is_restart else 2) + random.uniform(*ELECTION)

    def open_journal(self):
        directory = os.environ.get("KEELSON_STATE_DIR")
        self.journal = None
        if directory is None or self.mistake == "forgetful":
            return False
        path = os.path.join(directory, "journal")
        is_restart = os.path.exists(path)
        if is_restart:
            for line in open(path):
                record = json.loads(line)
                self.term, self.voted_for, self.commit = record["term"], record["voted_for"], record["commit"]
                self.log[record["from"]:] = record["entries"]
            self.apply()
        self.journal = open(path, "a")
        return is_restart

    def save(self, start=None):
        """Persists the term, vote and log from `start` on. Call this before sending any response."""
        if self.journal is not None:
            start = len(self.log) if start is None else start
            record = {"term": self.term, "voted_for": self.voted_for, "commit": self.commit}
            self.journal.write(json.dumps({**record, "from": start, "entries": self.log[start:]}) + "\n")
            self.journal.flush()

    def send(self, dst, type, **fields):
        message = {"src": self.me, "dst": dst, "leader": self.leader, "type": type, **fields}
        self.socket.sendto(json.dumps(message).encode(), ("127.0.0.1", self.port))

    def run(self):
        while True:
            timeout = max(0, self.deadline - time.time())
            if select.select([self.socket], [], [], timeout)[0]:
                message = json.loads(self.socket.recv(65535))
                if message["type"] in ("get", "put"):
                    self.request(message)
                else:
                    self.see_term(message)
                    getattr(self, "on_" + message["type"])(message)
            if time.time() >= self.deadline:
                self.heartbeat() if self.role == "leader" else self.campaign()

    # Clients

    def request(self, message):
        entry = {field: message[field] for field in ("type", "key", "value", "MID", "src") if field in message}
        if self.role == "leader":
            self.propose(entry)
        elif self.leader != NOBODY:
            self.send(entry["src"], "redirect", MID=entry["MID"])
        else:
            self.waiting.append(entry)

    def propose(self, entry):
        self.log.append({**entry, "term": self.term})
        self.mine[len(self.log) - 1] = entry
        self.save(len(self.log) - 1)
        if self.mistake == "early-answer" and "MID" in entry:
            self.execute(entry)
            self.answer(entry)
        else:
            self.replicate()

    def answer(self, entry):
        result = {"value": self.store.get(entry["key"], "")} if entry["type"] == "get" else {}
        self.send(entry["src"], "ok", MID=entry["MID"], **result)

    def execute(self, entry):
        if entry["type"] == "put":
            self.store[entry["key"]] = entry["value"]

    def apply(self):
        while self.applied < self.commit:
            self.applied += 1
            entry = self.log[self.applied]
            self.execute(entry)
            if self.role == "leader" and "MID" in entry and self.mistake != "early-answer":
                self.answer(entry)
            mine = self.mine.pop(self.applied, None)
            if mine is not None and mine.get("MID") != entry.get("MID") and "MID" in mine:
                self.request(mine)  # another leader's entry was committed at this index

    # Elections

    def see_term(self, message):
        if message["term"] > self.term and not self.is_stubborn():
            self.term, self.voted_for = message["term"], None
            self.save()
            self.follow(NOBODY)

    def is_stubborn(self):
        return self.mistake == "stubborn-leader" and self.role == "leader"

    def follow(self, leader):
        if self.role == "leader":
            self.deadline = time.time() + random.uniform(*ELECTION)
        self.role, self.leader = "follower", leader
        if leader != NOBODY:
            waiting, self.waiting = self.waiting, []
            for entry in waiting:
                self.request(entry)

    def campaign(self):
        self.term, self.voted_for = self.term + 1, self.me
        self.save()
        self.role, self.leader, self.votes = "candidate", NOBODY, {self.me}
        self.deadline = time.time() + random.uniform(*ELECTION)
        self.send(NOBODY, "vote", term=self.term, last=self.last())

    def last(self):
        return [self.log[-1]["term"], len(self.log) - 1]

    def on_vote(self, message):
        candidate = message["src"]
        is_current = message["last"] >= self.last() or self.mistake == "outdated-vote"
        if message["term"] == self.term and self.voted_for in (None, candidate) and is_current and self.role != "leader":
            self.voted_for = candidate
            self.save()
            self.deadline = time.time() + random.uniform(*ELECTION)
            self.send(candidate, "voted", term=self.term)

    def on_voted(self, message):
        if message["term"] == self.term and self.role == "candidate":
            self.votes.add(message["src"])
            if self.is_majority(self.votes):
                self.lead()

    def is_majority(self, replicas):
        return 2 * len(replicas) > len(self.others) + 1

    def lead(self):
        self.role, self.leader = "leader", self.me
        self.next = {other: len(self.log) for other in self.others}
        self.match = {other: 0 for other in self.others}
        self.heard = {other: time.time() for other in self.others}
        self.propose({"type": "noop"})
        waiting, self.waiting = self.waiting, []
        for entry in waiting:
            self.propose(entry)
        self.heartbeat()

    # The log

    def heartbeat(self):
        self.deadline = time.time() + HEARTBEAT
        recent = [other for other in self.others if time.time() - self.heard[other] < ELECTION[1]]
        if self.is_majority([self.me, *recent]) or self.is_stubborn():
            self.replicate()
        else:
            self.follow(NOBODY)

    def replicate(self):
        for other in self.others:
            start = self.next[other]
            entries = self.log[start:start + ENTRIES_MAX]
            previous = [self.log[start - 1]["term"], start - 1]
            self.send(other, "append", term=self.term, previous=previous, entries=entries, commit=self.commit)

    def on_append(self, message):
        if message["term"] < self.term or self.is_stubborn():
            return self.send(message["src"], "appended", term=self.term, match=None, last=len(self.log) - 1)
        self.deadline = time.time() + random.uniform(*ELECTION)
        self.follow(message["src"])
        term, index = message["previous"]
        if index >= len(self.log) or self.log[index]["term"] != term:
            return self.send(message["src"], "appended", term=self.term, match=None, last=min(index, len(self.log)) - 1)
        for entry in message["entries"]:
            index += 1
            if index < len(self.log) and self.log[index]["term"] == entry["term"]:
                continue
            if index < len(self.log) and self.mistake == "rare-exception":
                for lost in self.log[index:]:
                    del self.store[lost["key"]]
            self.log[index:] = message["entries"][index - message["previous"][1] - 1:]
            self.save(index)
            break
        match = message["previous"][1] + len(message["entries"])
        self.commit = max(self.commit, min(message["commit"], match))
        self.apply()
        self.send(message["src"], "appended", term=self.term, match=match)

    def on_appended(self, message):
        if self.role != "leader" or message["term"] != self.term:
            return
        follower, match = message["src"], message["match"]
        self.heard[follower] = time.time()
        if match is None:
            self.next[follower] = max(1, min(self.next[follower], message["last"] + 1))
            return
        self.match[follower] = max(self.match[follower], match)
        self.next[follower] = self.match[follower] + 1
        index = sorted([len(self.log) - 1, *self.match.values()])[len(self.others) // 2]
        # §5.4.2: entries of earlier terms are committed by one of this term.
        if index > self.commit and self.log[index]["term"] == self.term:
            self.commit = index
            self.save()
            self.apply()


words = sys.argv[1:]
planted = words.pop(0) if not words[0].isdigit() else None
Replica(planted, int(words[0]), words[1], words[2:]).run()
