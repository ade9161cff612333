"""distant-link.py ADDRESS DELAY_MS: makes this host's loopback servers reachable at ADDRESS, as if they were far away.

A TUN device returns each packet after the delay, with source and destination exchanged. The kernel's TCP therefore sees a
real round trip, also where the kernel lacks netem. Run it in a network namespace of its own. It prints a line when ready.
"""
import fcntl
import os
import queue
import struct
import subprocess
import sys
import threading
import time

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
address, delay = sys.argv[1], float(sys.argv[2]) / 1000

device = os.open("/dev/net/tun", os.O_RDWR)
fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH", b"distant", IFF_TUN | IFF_NO_PI))
# Without saved metrics, no connection profits from what an earlier one has learnt about the link.
for setting in ("conf/distant/route_localnet", "tcp_no_metrics_save"):
    with open(f"/proc/sys/net/ipv4/{setting}", "w") as file:
        file.write("1")
subprocess.run(["ip", "link", "set", "distant", "up", "txqueuelen", "10000"], check=True)
subprocess.run(["ip", "route", "add", address, "dev", "distant", "src", "127.0.0.1"], check=True)

under_way = queue.SimpleQueue()


def deliver():
    while True:
        due, packet = under_way.get()
        if (wait := due - time.monotonic()) > 0:
            time.sleep(wait)
        source, destination = packet[12:16], packet[16:20]
        os.write(device, packet[:12] + destination + source + packet[20:])


threading.Thread(target=deliver, daemon=True).start()
print("ready", flush=True)
while True:
    sent = os.read(device, 65536)
    is_ipv4 = sent[0] >> 4 == 4
    if is_ipv4:
        under_way.put((time.monotonic() + delay, sent))
