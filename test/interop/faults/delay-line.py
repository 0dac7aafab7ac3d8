"""Usage: delay-line.py DEVICE DELAY_MS LOSS_PERCENT

Sends each IPv4 packet of a TUN device back after a delay, with its two addresses swapped, which
keeps the checksums valid. Drops IPv6. Ends with its standard input. Unlike netem, this needs no
kernel module.
"""
import collections
import fcntl
import os
import random
import select
import struct
import sys
import time

TUNSETIFF = 0x400454CA
IFF_TUN_NO_PI = 0x1001

device, delay, loss = sys.argv[1], float(sys.argv[2]) / 1000, float(sys.argv[3]) / 100
tun = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(tun, TUNSETIFF, struct.pack("16sH22x", device.encode(), IFF_TUN_NO_PI))
print("ready", flush=True)
queue = collections.deque()
while True:
    timeout = max(0, queue[0][0] - time.monotonic()) if queue else None
    readable = select.select([tun, sys.stdin], [], [], timeout)[0]
    if sys.stdin in readable:
        break
    if readable:
        packet = os.read(tun, 65536)
        if packet[0] >> 4 == 4 and random.random() >= loss:
            swapped = packet[:12] + packet[16:20] + packet[12:16] + packet[20:]
            queue.append((time.monotonic() + delay, swapped))
    while queue and queue[0][0] <= time.monotonic():
        os.write(tun, queue.popleft()[1])
