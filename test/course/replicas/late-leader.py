"""A fixed leader that appears late, for tests of the shell: late-leader.py DELAY PORT ID OTHERS...

0002 becomes the leader after DELAY seconds, or at its first request if DELAY is "request". The other replicas forward
requests to it, and it responds to the client.
"""
import json, select, socket, sys, time

delay, port, me = sys.argv[1:4]
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
LEADER, leader, store = "0002", "FFFF", {}
elected_at = float("inf") if delay == "request" else time.time() + float(delay)


def send(dst, type, **fields):
    message = {"src": me, "dst": dst, "leader": leader, "type": type, **fields}
    udp.sendto(json.dumps(message).encode(), ("127.0.0.1", int(port)))


send("FFFF", "hello")
while True:
    if leader != LEADER and time.time() >= elected_at:
        leader = LEADER
        send("FFFF", "elected")
    if not select.select([udp], [], [], 0.1)[0]:
        continue
    message = json.loads(udp.recv(65535))
    request = message.get("request", message)
    if message["type"] == "elected" or delay == "request":
        elected_at = 0
    if message["type"] == "elected":
        continue
    if me != LEADER:
        print("forwarding " + request["key"], flush=True)
        send(LEADER, "forward", request=request)
    elif leader != LEADER:
        send(request["src"], "fail", MID=request["MID"])
    else:
        if request["type"] == "put":
            store[request["key"]] = request["value"]
        send(request["src"], "ok", MID=request["MID"], value=store.get(request["key"], ""))
