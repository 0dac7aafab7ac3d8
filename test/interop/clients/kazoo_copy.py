"""A copy script: reads many large znodes at once, and writes each value as it arrives."""
import sys

from kazoo.client import KazooClient

COUNT = 60
zk = KazooClient(sys.argv[1], timeout=30)
zk.start()
states = []
zk.add_listener(states.append)
for i in range(COUNT):
    zk.create(f"/from/{i}", bytes([i]) * 900_000, makepath=True)
    zk.create(f"/to/{i}", makepath=True)
reads = [zk.get_async(f"/from/{i}") for i in range(COUNT)]
writes = [zk.set_async(f"/to/{i}", read.get(timeout=60)[0]) for i, read in enumerate(reads)]
for write in writes:
    write.get(timeout=60)
copied = sum(zk.get(f"/to/{i}")[0] == bytes([i]) * 900_000 for i in range(COUNT))
print(f"copied {copied}, state changes {states}")
zk.stop()
