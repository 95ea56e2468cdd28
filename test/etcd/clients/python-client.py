"""Exercises a cluster with Debian's python3-etcd3 and prints each result. Arguments: HOST PORT SNAPSHOT_FILE."""

import sys
import threading

import etcd3

client = etcd3.client(host=sys.argv[1], port=int(sys.argv[2]), timeout=10)

client.put("py/a", "1")
client.put("py/b", "2")
value, metadata = client.get("py/a")
print("get", value.decode(), metadata.key.decode(), metadata.version)
print("prefix", sorted((m.key.decode(), v.decode()) for v, m in client.get_prefix("py/")))
print("previous", client.put("py/a", "3", prev_kv=True).prev_kv.value.decode())
print("replace", client.replace("py/a", "3", "4"), client.replace("py/a", "3", "5"))
print("absent", client.put_if_not_exists("py/a", "x"), client.put_if_not_exists("py/new", "x"))

done, responses = client.transaction(
    compare=[client.transactions.value("py/a") == "4", client.transactions.version("py/b") > 0],
    success=[client.transactions.put("py/b", "5"), client.transactions.get("py/a")],
    failure=[client.transactions.delete("py/b")],
)
print("transaction", done, len(responses))

seen = []
arrived = threading.Event()


def on_event(response):
    for event in response.events:
        seen.append((type(event).__name__, event.key.decode(), event.value.decode()))
    if len(seen) >= 3:
        arrived.set()


watch = client.add_watch_prefix_callback("watched/", on_event)
client.put("watched/1", "a")
client.put("watched/2", "b")
client.delete("watched/1")
arrived.wait(20)
client.cancel_watch(watch)
print("watch", seen)

lease = client.lease(600)
client.put("leased", "x", lease=lease)
print("lease", lease.granted_ttl, [key.decode() for key in lease.keys], [r.TTL for r in lease.refresh()])
lease.revoke()
print("revoked", client.get("leased")[0])

lock = client.lock("mutex", ttl=30)
print("lock", lock.acquire(timeout=5), lock.is_acquired())  # Debian's library fails when it has to wait for a lock
print("unlock", lock.release(), client.lock("mutex", ttl=30).acquire(timeout=5))

status = client.status()
print("status", status.version.split(".")[0], status.leader is not None)
print("members", len(list(client.members)))
print("deleted", client.delete_prefix("py/").deleted)
try:
    client.compact(10**9)
except Exception as error:  # the library has no specific exception class for this error
    print("future", " ".join(str(error).split()))
snapshot = sys.argv[3]
with open(snapshot, "wb") as file:
    client.snapshot(file)
