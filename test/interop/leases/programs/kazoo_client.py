"""Sessions of kazoo."""
from kazoo.client import KazooClient
from lines import say, serve

STATES = {"CONNECTED": "connected", "SUSPENDED": "disconnected", "LOST": "expired"}


class Session:
    def __init__(self, name, timeout_ms, hosts):
        self.name = name
        self.zk = KazooClient(hosts, timeout=timeout_ms / 1000, randomize_hosts=False)
        self.zk.add_listener(lambda state: say(name, STATES[state]))
        self.zk.start_async()

    def read(self, path):
        return self.zk.exists(path).version

    def write(self, path):
        return self.zk.set(path, b"").version

    def sync(self, path):
        self.zk.sync(path)

    def watch(self, path):
        self.zk.exists(path, lambda event: event.type == "CHANGED" and say(self.name, "notified"))

    def lock(self, path):
        return 0 if self.zk.Lock(path).acquire() else -1

    def close(self, _path):
        self.zk.stop()


serve(Session)
