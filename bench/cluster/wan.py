"""Joins TAP devices by a slow and lossy link, for kernels without netem. It affects TCP and UDP alike."""

import argparse
import errno
import fcntl
import os
import random
import select
import struct
import time
from collections import deque

TUNSETIFF, IFF_TAP, IFF_NO_PI = 0x400454CA, 0x0002, 0x1000  # linux/if_tun.h
ARP = b"\x08\x06"


def attach(name: str) -> int:
    device = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(device, TUNSETIFF, struct.pack("16sH22x", name.encode(), IFF_TAP | IFF_NO_PI))
    return device


def deliver(frame: bytes, devices: set[int]) -> None:
    for device in devices:
        try:
            os.write(device, frame)
        except OSError as error:
            if error.errno != errno.EIO:  # the link is down
                raise


def relay(devices: set[int], delay_s: float, loss: float) -> None:
    chance = random.Random(1)
    under_way: deque[tuple[float, bytes, set[int]]] = deque()
    while True:
        wait_s = max(0.0, under_way[0][0] - time.monotonic()) if under_way else None
        for source in select.select(devices, [], [], wait_s)[0]:
            frame = os.read(source, 65536)
            if frame[12:14] == ARP:  # on a real network, the local router answers it
                deliver(frame, devices - {source})
            elif chance.random() >= loss:
                under_way.append((time.monotonic() + delay_s, frame, devices - {source}))
        while under_way and under_way[0][0] <= time.monotonic():
            deliver(*under_way.popleft()[1:])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--delay-ms", type=float, required=True, help="in each direction")
    parser.add_argument("--loss", type=float, required=True, help="the share of packets, in each direction")
    parser.add_argument("devices", nargs="+")
    arguments = parser.parse_args()
    relay({attach(name) for name in arguments.devices}, arguments.delay_ms / 1000, arguments.loss)


if __name__ == "__main__":
    main()
