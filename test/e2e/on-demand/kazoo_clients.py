"""kazoo_clients.py ADDRESS READERS HOLDERS: clients that read once a second, or hold a lock.

Prints its totals as JSON each second, and ends with its input.
"""

import json
import logging
import os
import select
import sys

from kazoo.client import KazooClient, KazooState

logging.disable(logging.WARNING)
address, reader_count, holder_count = sys.argv[1], int(sys.argv[2]), int(sys.argv[3])
report = {"reads": 0, "expired": 0, "readerDisconnects": 0, "holderDisconnects": 0}


def connect(disconnects):
    def on_state(state):
        report[disconnects] += state == KazooState.SUSPENDED
        report["expired"] += state == KazooState.LOST

    client = KazooClient(address)
    client.start(60)
    client.add_listener(on_state)
    return client


def on_read(result):
    report["reads"] += result.successful()


locks = [connect("holderDisconnects").Lock(f"/locks/{i}") for i in range(holder_count)]
for lock in locks:
    lock.acquire()
readers = [connect("readerDisconnects") for _ in range(reader_count)]
while not select.select([sys.stdin], [], [], 1)[0]:
    for reader in readers:
        reader.get_children_async("/locks").rawlink(on_read)
    print(json.dumps(report), flush=True)
os._exit(0)
