"""Usage: long-cable.py DEVICE DEVICE DELAY_MS

Creates two TAP devices, and passes each frame from one to the other after a delay. A line on its
standard input sets another delay, and it ends with that input. Unlike netem, this needs no kernel module.
"""
import collections
import fcntl
import os
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TAP_NO_PI = 0x1002


def open_tap(name):
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP_NO_PI))
    return tap


one, other, delay = open_tap(sys.argv[1]), open_tap(sys.argv[2]), float(sys.argv[3]) / 1000
print("ready", flush=True)
queue = collections.deque()
while True:
    timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
    readable = select.select([one, other, sys.stdin], [], [], timeout)[0]
    if sys.stdin in readable:
        line = sys.stdin.readline()
        if not line:
            break
        delay = float(line) / 1000
        continue
    for tap in readable:
        queue.append((time.monotonic() + delay, other if tap == one else one, os.read(tap, 65536)))
    while queue and queue[0][0] <= time.monotonic():
        _, tap, frame = queue.popleft()
        try:
            os.write(tap, frame)
        except OSError:
            pass  # The device isn't up yet.
