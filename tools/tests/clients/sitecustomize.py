"""Python loads this at start. It ends a client that is about to reach another host, which no library can then hide."""

import os
import sys
from typing import Any


def keep_local(event: str, arguments: tuple[Any, ...]) -> None:
    if event in ("socket.getaddrinfo", "socket.gethostbyname"):
        host = arguments[0]
    elif event in ("socket.connect", "socket.sendto"):
        host = arguments[1][0]
    else:
        return
    if host not in ("127.0.0.1", b"127.0.0.1"):
        print(f"a client may reach only 127.0.0.1, not {host!r}", file=sys.stderr, flush=True)
        os._exit(1)


sys.addaudithook(keep_local)
