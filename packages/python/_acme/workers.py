"""Runs dask's command for workers as a part of the program that started it.

The first line on standard error says which Python this is and what it has. Standard input stays open
as long as that program lives: at its end this process ends, and all that it started with it.
"""

import json
import os
import signal
import sys
import threading
import time


def release(name):
    """Of a package; empty if that is written nowhere, None if there is no such package."""
    from importlib import util

    if util.find_spec(name) is None:
        return None
    try:
        from importlib import metadata

        return metadata.version(name)
    except Exception:
        return ""


def end_with(lifeline):
    os.read(lifeline, 1)
    os.killpg(0, signal.SIGTERM)
    time.sleep(2)
    os.killpg(0, signal.SIGKILL)


if __name__ == "__main__":
    have = {name: release(name) for name in ("dask", "distributed")}
    have["python"] = "%d.%d" % sys.version_info[:2]
    sys.stderr.write(json.dumps(have) + "\n")
    sys.stderr.flush()
    if None in have.values():
        sys.exit(1)
    threading.Thread(target=end_with, args=(os.dup(0),), daemon=True).start()
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    from distributed.cli.dask_worker import main

    main()
