"""The lines of ../program.ts, for the programs in Python."""
import os
import sys
import threading
import time
import traceback


def say(name, what):
    os.write(1, f"{time.monotonic_ns()} {name} {what}\n".encode())


def serve(session_class):
    """Each verb is a method of the class. It runs in its own thread and returns a version."""

    def execute(name, verb, number, path):
        try:
            version = getattr(sessions[name], verb)(path) or 0
        except Exception:
            traceback.print_exc(limit=0)
            version = -1
        say(name, f"answer {number} {version}")

    sessions = {}
    for line in sys.stdin:
        name, verb, number, text = line.split()
        if verb == "open":
            sessions[name] = session_class(name, int(number), text)
        else:
            threading.Thread(target=execute, args=(name, verb, number, text)).start()
    os._exit(0)
