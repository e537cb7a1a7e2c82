"""The frame of a client program: connects, says so, works when told to, and prints what it found.
Which work that is stands in the program."""

import importlib
import json
import sys
import time


def connect(parameters):
    # Others use this file too, where there is no dask.
    from distributed import Client
    from distributed.security import Security

    security = None
    if parameters["scheme"] == "tls":
        tls = parameters["tls"]
        security = Security(
            require_encryption=True,
            tls_ca_file=tls["ca"],
            tls_client_cert=tls["cert"],
            tls_client_key=tls["key"],
        )
    return Client(parameters["address"], security=security)


def serve(name):
    """Does what `work` of the module of this name does. Its functions travel by name then, as those
    of a package do; those of a program would be pickled whole with every task."""
    work = importlib.import_module(name).work
    parameters = json.loads(sys.argv[1])
    client = connect(parameters)
    client.wait_for_workers(parameters["workers"])
    answer(lambda: work(client, parameters))


def answer(work):
    """Says that all is ready, works when told to, and says what came of it."""
    for _ in range(json.loads(sys.argv[1]).get("roundsBefore", 0)):
        work()
    say("ready")
    sys.stdin.readline()
    say("done " + json.dumps(work()))
    # Whoever measures ends this process, once it has read what was used.
    sys.stdin.readline()


def say(line):
    print(line, flush=True)


def check(holds, otherwise):
    if not holds:
        raise RuntimeError(f"wrong result: {otherwise}")


def percentiles(milliseconds):
    ordered = sorted(milliseconds)

    def at(share):
        return ordered[min(len(ordered) - 1, int(len(ordered) * share))]

    return {"p50": at(0.5), "p95": at(0.95), "p99": at(0.99)}


now = time.perf_counter
