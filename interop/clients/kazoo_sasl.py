"""kazoo with SASL: python kazoo_sasl.py HOST:PORT USER PASSWORD."""

import sys

from kazoo.client import KazooClient
from kazoo.exceptions import AuthFailedError, NoAuthError
from kazoo.security import make_acl

HOSTS, USER, PASSWORD = sys.argv[1:]


def client(user, password):
    options = {"mechanism": "DIGEST-MD5", "username": user, "password": password}
    made = KazooClient(hosts=HOSTS, timeout=10, sasl_options=options)
    made.start(timeout=10)
    return made


own = client(USER, PASSWORD)
own.create("/kazoo-sasl", b"mine", acl=[make_acl("sasl", USER, all=True)])
assert own.get("/kazoo-sasl")[0] == b"mine"

anonymous = KazooClient(hosts=HOSTS, timeout=10)
anonymous.start(timeout=10)
try:
    anonymous.get("/kazoo-sasl")
    raise AssertionError("an anonymous client could read it")
except NoAuthError:
    pass

# kazoo reports the session as connected before it authenticates.
try:
    client(USER, PASSWORD + "x").get("/kazoo-sasl")
    raise AssertionError("the wrong password is refused")
except AuthFailedError:
    pass

own.delete("/kazoo-sasl")
print("ok")
