"""Exceeds each limit of its session, and prints the error: python kazoo_limits.py HOST:PORT."""

import itertools
import sys
import time

from kazoo.client import KazooClient
from kazoo.exceptions import ZookeeperError

zk = KazooClient(hosts=sys.argv[1], timeout=30)
zk.start(timeout=30)


def until_refused(request):
    for i in itertools.count():
        try:
            request(i)
        except ZookeeperError as error:
            print(type(error).__name__)
            return


def in_transaction(i):
    transaction = zk.transaction()
    transaction.create(f"/kazoo-m{i}", ephemeral=True)
    [result] = transaction.commit()
    if isinstance(result, Exception):
        raise result


until_refused(lambda i: zk.exists(f"/kazoo-w{i}", watch=lambda event: None))
until_refused(lambda i: zk.create(f"/kazoo-e{i}", ephemeral=True))
until_refused(in_transaction)
until_refused(lambda i: zk.exists("/"))
time.sleep(0.2)
print(zk.exists("/kazoo-e0").ephemeralOwner == zk.client_id[0])
zk.stop()
