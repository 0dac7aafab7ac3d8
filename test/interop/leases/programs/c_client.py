"""Sessions of the C client. The argument is its shared library, so no compiler is needed."""
import sys
from ctypes import CDLL, CFUNCTYPE, byref, c_char_p, c_int, c_void_p

from lines import say, serve

SESSION_EVENT, CHANGED_EVENT = -1, 3
STATES = {3: "connected", -112: "expired"}
EPHEMERAL = 1
Watcher = CFUNCTYPE(None, c_void_p, c_int, c_int, c_char_p, c_void_p)

c = CDLL(sys.argv[1])
c.zookeeper_init.restype = c_void_p
c.zoo_deterministic_conn_order(1)
OPEN = byref(c_int.in_dll(c, "ZOO_OPEN_ACL_UNSAFE"))


class Session:
    def __init__(self, name, timeout_ms, hosts):
        def report(_handle, kind, state, _path, _context):
            if kind == SESSION_EVENT:
                say(name, STATES.get(state, "disconnected"))
            elif kind == CHANGED_EVENT:
                say(name, "notified")

        self.watcher = Watcher(report)
        self.zk = c_void_p(c.zookeeper_init(hosts.encode(), self.watcher, timeout_ms, None, None, 0))

    def read(self, path):
        return c.zoo_exists(self.zk, path.encode(), 0, None)

    def write(self, path):
        return c.zoo_set(self.zk, path.encode(), b"", 0, -1)

    def watch(self, path):
        return c.zoo_exists(self.zk, path.encode(), 1, None)

    def lock(self, path):
        return c.zoo_create(self.zk, f"{path}/owner".encode(), b"", 0, OPEN, EPHEMERAL, None, 0)


serve(Session)
