"""A Raft node for Maelstrom's workload lin-kv. Each argument injects one of MISTAKES, or chooses one of DESIGNS."""
import json
import os
import random
import select
import sys
import time

MISTAKES = {
    "logs-to-stdout": "prints a line of its log to stdout",
    "early-answer": "commits an entry that one follower has",
    "no-log-check": "votes without comparing the logs",
    "local-reads": "answers a read at a leader without the log",
}
DESIGNS = {
    "no-proxy": "a follower answers error 11",
    "slow": "election timeouts of 2 to 4 s, and a heartbeat per second",
}
CHOSEN = set(sys.argv[1:])
assert CHOSEN <= {*MISTAKES, *DESIGNS}, CHOSEN
ELECTION_S, HEARTBEAT_S = (2, 1) if "slow" in CHOSEN else (0.5, 0.1)
ENTRIES_MAX = 50


class Node:
    def __init__(self):
        self.id, self.peers, self.last_msg_id = None, [], 0
        self.role, self.term, self.voted_for, self.leader, self.votes = "follower", 0, None, None, set()
        self.log, self.commit_index, self.last_applied, self.store = [{"term": 0}], 0, 0, {}
        self.next_index, self.match_index = {}, {}
        self.due = float("inf")

    def send(self, dest, body, src=None):
        self.last_msg_id += 1
        print(json.dumps({"src": src or self.id, "dest": dest, "body": {"msg_id": self.last_msg_id, **body}}), flush=True)

    def reply(self, request, **body):
        self.send(request["src"], {**body, "in_reply_to": request["body"]["msg_id"]})

    def become(self, role):
        self.role = role
        print(f"{role} in term {self.term}", file=sys.stdout if "logs-to-stdout" in CHOSEN else sys.stderr, flush=True)

    def reset_election_timer(self):
        self.due = time.monotonic() + ELECTION_S * (1 + random.random())

    def receive(self, message):
        body = message["body"]
        if body.get("term", 0) > self.term:
            if self.role == "leader":
                self.reset_election_timer()
            self.term, self.voted_for, self.leader = body["term"], None, None
            self.become("follower")
        getattr(self, "on_" + body["type"])(message, body)

    def on_timer(self):
        if self.role == "leader":
            return self.replicate()
        self.term, self.voted_for, self.leader, self.votes = self.term + 1, self.id, None, {self.id}
        self.become("candidate")
        self.reset_election_timer()
        last = {"last_log_index": len(self.log) - 1, "last_log_term": self.log[-1]["term"]}
        for peer in self.peers:
            self.send(peer, {"type": "request_vote", "term": self.term, **last})

    def on_init(self, message, body):
        self.id = body["node_id"]
        self.peers = [node for node in body["node_ids"] if node != self.id]
        self.reply(message, type="init_ok")
        self.become("follower")
        self.reset_election_timer()

    def on_request_vote(self, message, body):
        own_log = (self.log[-1]["term"], len(self.log) - 1)
        is_current = (body["last_log_term"], body["last_log_index"]) >= own_log or "no-log-check" in CHOSEN
        granted = body["term"] == self.term and self.voted_for in (None, message["src"]) and is_current
        if granted:
            self.voted_for = message["src"]
            self.reset_election_timer()
        self.reply(message, type="request_vote_res", term=self.term, vote_granted=granted)

    def on_request_vote_res(self, message, body):
        if self.role != "candidate" or body["term"] != self.term or not body["vote_granted"]:
            return
        self.votes.add(message["src"])
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.become("leader")
            self.leader = self.id
            self.next_index = dict.fromkeys(self.peers, len(self.log))
            self.match_index = dict.fromkeys(self.peers, 0)
            self.log.append({"term": self.term})
            self.replicate()

    def replicate(self):
        self.due = time.monotonic() + HEARTBEAT_S
        for peer in self.peers:
            self.send_entries(peer)

    def send_entries(self, peer):
        prev = self.next_index[peer] - 1
        self.send(peer, {
            "type": "append_entries", "term": self.term, "prev_log_index": prev, "prev_log_term": self.log[prev]["term"],
            "entries": self.log[prev + 1:prev + 1 + ENTRIES_MAX], "leader_commit": self.commit_index,
        })

    def on_append_entries(self, message, body):
        prev, entries = body["prev_log_index"], body["entries"]
        if body["term"] == self.term:
            self.role, self.leader = "follower", message["src"]
            self.reset_election_timer()
        success = body["term"] == self.term and prev < len(self.log) and self.log[prev]["term"] == body["prev_log_term"]
        if success:
            for index, entry in enumerate(entries, prev + 1):
                if index == len(self.log) or self.log[index]["term"] != entry["term"]:
                    self.log[index:] = [entry]
            self.commit(min(body["leader_commit"], prev + len(entries)))
        index = prev + len(entries) if success else min(prev - 1, self.commit_index)
        self.reply(message, type="append_entries_res", term=self.term, success=success, index=index)

    def on_append_entries_res(self, message, body):
        if self.role != "leader" or body["term"] != self.term:
            return
        peer, before = message["src"], self.next_index[message["src"]]
        if body["success"]:
            self.match_index[peer] = max(self.match_index[peer], body["index"])
        self.next_index[peer] = max(self.match_index[peer], body["index"]) + 1
        matches = sorted(self.match_index.values(), reverse=True)
        stored = matches[0 if "early-answer" in CHOSEN else len(matches) // 2 - 1]
        if self.log[stored]["term"] == self.term:
            self.commit(stored)
        if self.next_index[peer] != before and self.next_index[peer] < len(self.log):
            self.send_entries(peer)

    def commit(self, index):
        self.commit_index = max(self.commit_index, index)
        while self.last_applied < self.commit_index:
            self.last_applied += 1
            request = self.log[self.last_applied].get("request")
            answer = request and self.execute(request["body"])
            if answer and self.role == "leader":
                self.reply(request, **answer)

    def execute(self, body):
        if body["type"] == "write":
            self.store[body["key"]] = body["value"]
            return {"type": "write_ok"}
        if body["key"] not in self.store:
            return {"type": "error", "code": 20}
        return {"type": "read_ok", "value": self.store[body["key"]]}

    def on_write(self, message, body):
        if self.role == "leader" and body["type"] == "read" and "local-reads" in CHOSEN:
            self.reply(message, **self.execute(body))
        elif self.role == "leader":
            self.log.append({"term": self.term, "request": {"src": message["src"], "body": body}})
            self.replicate()
        elif self.leader is None or "no-proxy" in CHOSEN:
            self.reply(message, type="error", code=11, text="not the leader")
        else:
            self.send(self.leader, body, src=message["src"])

    on_read = on_write


node, rest = Node(), b""
while True:
    if select.select([0], [], [], min(1, max(0, node.due - time.monotonic())))[0]:
        chunk = os.read(0, 1 << 16)
        if not chunk:
            break
        *lines, rest = (rest + chunk).split(b"\n")
        for line in lines:
            node.receive(json.loads(line))
    if time.monotonic() >= node.due:
        node.on_timer()
