"""Somebody at a terminal: runs a command there, says yes to its questions, and types the passphrase when it is asked for.

typist.py PASSPHRASE COMMAND...
"""

import os
import pty
import re
import select
import sys
import termios
import time

pid, terminal = pty.fork()
if pid == 0:
    os.execvp(sys.argv[2], sys.argv[2:])
shown = b""
while True:
    if not select.select([terminal], [], [], 600)[0]:
        sys.exit("the command has been silent for ten minutes: it may ask a question that typist.py does not know")
    try:
        more = os.read(terminal, 4096)
    except OSError:  # The command has closed the terminal.
        break
    sys.stdout.buffer.write(more)
    sys.stdout.flush()
    shown += more
    if b"[y/n" in shown.lower():
        os.write(terminal, b"y\n")
        shown = b""
    elif re.search(rb"(authorities' keys|the same again|press Enter\)|passphrase of /\S+):\s*$", shown):
        # What is typed before the terminal hides it is thrown away.
        while termios.tcgetattr(terminal)[3] & termios.ECHO:
            time.sleep(0.05)
        os.write(terminal, sys.argv[1].encode() + b"\n")
        shown = b""
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))
