"""See bystanders.ts."""
import itertools
import os
import sys
import threading
import time

from kazoo.client import KazooClient
from kazoo.recipe.cache import TreeCache


def say(host, text):
    os.write(1, f"{host} {text}\n".encode())


def until(is_so):
    end = time.monotonic() + 60
    while not is_so():
        if time.monotonic() > end:
            raise TimeoutError("the cache is stale")
        time.sleep(0.02)


def work(host):
    top = f"/kazoo/{host}"
    try:
        client = KazooClient(host, timeout=30)
        client.start(60)
        client.add_listener(lambda state: say(host, f"error {state}"))
        cache = TreeCache(client, f"{top}/brokers")
        cache.listen_fault(lambda error: say(host, f"error {error!r}"))
        cache.start()
        for number in itertools.count():
            with client.Lock(f"{top}/locks/{number % 50}"):
                client.Election(f"{top}/leader", host).run(lambda: None)
                path = client.create(f"{top}/brokers/{number}", bytes(500), ephemeral=True)
                until(lambda: cache.get_data(path) is not None)
                client.delete(path)
            say(host, "round")
            time.sleep(0.2)
    except Exception as error:
        say(host, f"error {error!r}")


for each in sys.argv[1:]:
    threading.Thread(target=work, args=(each,), daemon=True).start()
sys.stdin.read()
os._exit(0)
