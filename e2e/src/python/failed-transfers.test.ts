// Values that cannot get from one Python worker to another: what needs them runs where they are, or fails
// with the reason, and nothing waits for ever.
import { expect, it } from "vitest";
import { pythonSite } from "./site.js";

const program = `
import os, threading, time
from distributed import Client, get_worker

def opened(error, pid):
    if os.getpid() != pid:
        raise error("not here")
    return Local(error)

class Local:
    def __init__(self, error):
        self.error = error

    def __reduce__(self):
        return opened, (self.error, os.getpid())

def where(value):
    return get_worker().address

client = Client(timeout="20s")
first, second = client.nthreads()

# Dask's worker takes an OSError for a fault of the network, and tries again.
for make in [threading.Lock, lambda: Local(ValueError), lambda: Local(FileNotFoundError)]:
    value = client.submit(lambda: make(), workers=[first], pure=False)
    moved = client.submit(where, value, workers=[second], allow_other_workers=True)
    print(moved.result(timeout=60) == first)

lock = client.submit(lambda: threading.Lock(), workers=[first])
error = client.submit(where, lock, workers=[second]).exception(timeout=60)
print(type(error).__name__, f"its input {lock.key} could not be sent" in str(error), "lock" in str(error))
print(client.submit(where, lock, pure=False).result(timeout=60) == first)

# The connection that has failed is no reason to fail another task.
print(client.submit(where, client.submit(str, 7, workers=[first]), workers=[second]).result(timeout=60) == second)

del value, moved, lock
deadline = time.monotonic() + 30
known = lambda: sum(client.run(lambda dask_worker: len(dask_worker.state.tasks)).values())
while (left := known()) and time.monotonic() < deadline:
    time.sleep(0.1)
print(left)
`;

it("a task whose input cannot be sent gives a result or an error", async (context) => {
  await using site = await pythonSite(context, { python: "none" });
  await site.startWorkers(2, { nanny: false });
  const lines = ["True", "True", "True", "RuntimeError True True", "True", "True", "0"];
  expect((await site.run(program)).split("\n")).toEqual(lines);
});
