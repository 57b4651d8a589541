"""Runs a program on a pseudo-terminal with an emulator behind it: terminal.py COLUMNS ROWS PROGRAM...

Each input line is JSON with "keys" or "size". Each output line is JSON with the screen; the last has "code".
"""

import json
import os
import pty
import select
import signal
import sys
import termios

import pyte


def main() -> None:
    columns, rows = int(sys.argv[1]), int(sys.argv[2])
    pid, master = pty.fork()
    if pid == 0:
        termios.tcsetwinsize(0, (rows, columns))
        os.execvp(sys.argv[3], sys.argv[3:])
    screen = pyte.Screen(columns, rows)
    stream = pyte.ByteStream(screen)
    orders = os.fdopen(0, "rb", buffering=0)
    while True:
        if orders in select.select([master, orders], [], [])[0]:
            order = json.loads(orders.readline() or "{}")
            if "keys" in order:
                os.write(master, order["keys"].encode())
            elif "size" in order:
                columns, rows = order["size"]
                screen.resize(rows, columns)
                termios.tcsetwinsize(master, (rows, columns))
            else:
                os.kill(pid, signal.SIGKILL)
                break
            continue
        try:
            data = os.read(master, 65536)
        except OSError:  # EIO: the program has ended
            break
        stream.feed(data)
        text = "\n".join(line.rstrip() for line in screen.display).rstrip()
        print(json.dumps({"screen": text, "bytes": data.decode("latin1")}), flush=True)
    code = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    restored = bool(termios.tcgetattr(master)[3] & termios.ECHO) and not screen.cursor.hidden
    print(json.dumps({"code": code, "restored": restored}))


if __name__ == "__main__":
    main()
