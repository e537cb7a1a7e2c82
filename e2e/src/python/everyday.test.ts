// Common first steps with Dask's client give the same results on our scheduler as on Dask's: the
// dashboard link, settings, values that keep their type, and oversized requests that fail alone.
// The expected values come from Dask's scheduler.
import { expect, it } from "vitest";
import { pythonSite } from "./site.js";

const values = `
import time
import dask
from distributed import Client, Queue, Variable, get_worker

def annotations():
    worker = get_worker()
    return worker.state.tasks[worker.get_current_task()].annotations

if __name__ == "__main__":
    client = Client(timeout="20s")
    variable, queue = Variable("v"), Queue("q")
    for value in [2.0, {"a": -0.0, "b": [1.0, 2]}, b"x"]:
        variable.set(value)
        queue.put(value)
        print(variable.get(), queue.get())
    client.log_event("t", {"loss": 1.0})
    client.submit(lambda: get_worker().log_event("t", {"loss": 3.0}), pure=False).result()
    while len(client.get_events("t")) < 2:
        time.sleep(0.05)
    print([event["loss"] for _, event in client.get_events("t")])
    many = tuple(float(i) for i in range(5000))
    client.log_event("many", many)
    print(client.get_events("many")[0][1] == many)
    client.set_metadata("m", {1: 2.0, None: b"z", (1, None): [1, (2.0,)], True: "t", 2.5: {"k": {}}})
    client.set_metadata(["m", "deep", 3.0], 1.0)
    print(client.get_metadata("m"), client.get_metadata(["m", 1]), client.get_metadata("none", 2.0))
    with dask.annotate(loss=2.0, priority=5.0):
        print(client.submit(annotations, pure=False).result(), client.compute(dask.delayed(annotations)()).result())
    client.close()
`;

const given = `2.0 2.0
{'a': -0.0, 'b': (1.0, 2)} {'a': -0.0, 'b': (1.0, 2)}
b'x' b'x'
[1.0, 3.0]
True
{1: 't', None: b'z', (1, None): (1, (2.0,)), 2.5: {'k': {}}, 'deep': {3.0: 1.0}} t 2.0
{'loss': 2.0, 'priority': 5.0} {'loss': 2.0, 'priority': 5.0}`;

const limits = `
import logging, time
import dask
from distributed import Client, Variable, get_worker

def tried(call):
    try:
        return call()
    except (RuntimeError, ValueError) as error:
        return "more than the limit" in str(error)

if __name__ == "__main__":
    client = Client(timeout="20s")
    workers = set(client.nthreads())
    kept = client.submit(abs, -1)
    print(client.submit(abs, -4, key="k" * 100_000).result())
    logging.disable()
    long, deep = "n" * (2**20 + 1), 1
    for _ in range(100):
        deep = [deep]
    print(tried(lambda: client.submit(abs, -5, key=long).result(timeout=30)))
    print(tried(lambda: Variable(long).set(1)), tried(lambda: Variable("v").set(deep)))
    print(tried(lambda: client.set_metadata([long], 1)), tried(lambda: client.log_event("t", deep)))
    client.submit(lambda: get_worker().log_event("t", deep), pure=False).result()
    client.subscribe_topic(long, print)
    time.sleep(0.5)
    print(kept.status, client.submit(abs, -7).result(), set(client.nthreads()) == workers)
    client.close()
`;

const report = `
import json, pathlib, re, tempfile, time
from distributed import Client, get_client, performance_report, wait

def doubled(x):
    time.sleep(0.05)
    return 2 * x

def fails():
    raise ValueError

if __name__ == "__main__":
    client = Client(timeout="20s")
    wait(client.map(doubled, range(100)))
    file = pathlib.Path(tempfile.mkdtemp(), "report.html")
    with performance_report(filename=str(file)):
        wait(client.map(doubled, range(10), pure=False))
        wait(client.submit(fails, key="<b>odd</b>-1"))  # stays text
    page = file.read_text()
    told = json.loads(re.search('id="recording">(.*?)</script>', page)[1])
    spent = {(told["timeline"]["functions"][one["function"]], one["kind"]): one["count"]
             for one in told["timeline"]["spent"]}
    print(spent["doubled", "compute"], sum(spent.values()))
    print(told["failures"]["failures"][0]["key"], "wait(client.map(doubled" in told["code"])
    print("default-src 'none'" in page, "<b>odd" in page)
    client.close()
`;

/** On dask's own scheduler each of them fails now and then: what is said over one connection overtakes the other. */
const again = `
from distributed import Client

def add(x, y=1):
    return x + y

def fails(x):
    raise ValueError(x)

def scattered(client, value):
    return client.submit(add, client.scatter(value)).result(timeout=20)

def cancelled(client, value):
    client.submit(add, value, 2).cancel()
    return client.submit(add, value, 2).result(timeout=20)

def retried(client, value):
    future = client.submit(fails, value)
    future.exception()
    future.retry()
    return str(future.exception(timeout=20))

if __name__ == "__main__":
    client = Client(timeout="20s")
    numbers = [i // 3 for i in range(45)]
    print([scattered(client, i) for i in numbers] == [i + 1 for i in numbers])
    print([cancelled(client, i) for i in numbers] == [i + 2 for i in numbers])
    print([retried(client, i) for i in numbers] == [str(i) for i in numbers])
    client.close()
`;

const configured = `
import os, re, urllib.request
from distributed import Client

if __name__ == "__main__":
    client = Client(timeout="20s")
    page = urllib.request.urlopen(client.dashboard_link, timeout=20)
    print(page.status, client.dashboard_link in client._repr_html_())
    text = str(client.submit(lambda: os._exit(3), pure=False).exception(timeout=60))
    print(re.search(r"on (\\d+) different workers", text)[1])
    try:
        client.run_on_scheduler(abs, -1)
    except ValueError as error:
        print("explicitly disallowed" in str(error))
    client.close()
`;

const names = `
import os, time
import dask
from distributed import Client, wait

if __name__ == "__main__":
    client = Client(timeout="20s")
    address, = (a for a, w in client.scheduler_info()["workers"].items() if w["name"] == 7)
    bare = address.split("//")[1]
    host, port = bare.split(":")
    for name in [7, bare, (host, int(port))]:
        futures = client.map(abs, range(4), pure=False, workers=[name])
        for direct in [False, True]:
            futures += client.scatter([1, 2], hash=False, workers=[name], direct=direct, timeout=5)
        wait(futures, timeout=20)
        asked = [*client.nthreads([name]), *client.has_what([name]), *client.processing([name])]
        print({w for at in client.who_has(futures).values() for w in at} == {address}, asked == [address] * 3)
    print(list(client.run(os.getpid, workers=[bare, address, 7])) == [bare])
    gone = address.replace(port, "1")
    try:
        client.run(os.getpid, workers=[gone])
    except OSError as error:
        print(gone in str(error))
    print([type(x).__name__ for x in client.run(os.getpid, workers=[address, gone], on_error="return").values()])
    print(list(client.run(os.getpid, workers=[address, gone], on_error="ignore")) == [address])
    with dask.annotate(workers=[]):
        anywhere = dask.delayed(abs)(-3)
    print(client.compute(anywhere, optimize_graph=False).result(timeout=20))
    print(len(client.get_scheduler_logs(n=0)) > 0, len(client.run(os.getpid, nanny=1)))
    print(client.scatter(5, timeout=0).result())
    client.close()
`;

it("identifies a worker by number, bare address, or host and port; no names mean any worker", {
  timeout: 300_000,
}, async (context) => {
  await using site = await pythonSite(context);
  await site.startWorkers(1);
  await site.startWorkers(1, { args: ["--name", "7"] });
  const found = `${"True True\n".repeat(3)}True\nTrue\n['int', 'OSError']\nTrue\n3\nTrue 2\n5`;
  expect(await site.run(names)).toBe(found);
});

const looseArguments = `
import math, sys, time
from distributed import Client, Queue, Semaphore

if __name__ == "__main__":
    client = Client(timeout="20s")
    for most in [math.inf, sys.maxsize]:
        queue = Queue(maxsize=most)
        queue.put(1)
        print(queue.get(), Semaphore(most).acquire(), client.scatter(2, hash=False, timeout=most).result())
    for reason in [404, {"why": "late"}]:
        stuck = client.submit(abs, -1, workers=["nobody"], pure=False)
        after = client.submit(abs, stuck)
        client.cancel(stuck, reason=reason, msg=reason)
        deadline = time.time() + 20
        while not after.done() and time.time() < deadline:
            time.sleep(0.02)
        print(after.status)
    stuck = client.submit(abs, -3, workers=["nobody"])
    client.submit(abs, -4).result()
    client.sync(client.scheduler.set_restrictions, worker={stuck.key: next(iter(client.nthreads()))})
    print(stuck.result(timeout=20))
    try:
        client.sync(client.scheduler.restart, client=client.id, timeout="2ms", wait_for_workers=True)
    except TimeoutError as error:
        print("0.002s" in str(error))
    client.close()
`;

it("accepts the loosely typed arguments that Dask accepts", {
  timeout: 300_000,
}, async (context) => {
  await using site = await pythonSite(context);
  await site.startWorkers(1);
  expect(await site.run(looseArguments)).toBe("1 True 2\n1 True 2\ncancelled\ncancelled\n3\nTrue");
});

it("preserves values, writes a performance report, and fails only an oversized request", {
  timeout: 300_000,
}, async (context) => {
  await using site = await pythonSite(context);
  await site.startWorkers(1);
  expect(await site.run(values)).toBe(given);
  expect(await site.run(report)).toBe("10 11\n<b>odd</b>-1 True\nTrue False");
  expect(await site.run(limits)).toBe("4\nTrue\nTrue True\nTrue True\nfinished 7 True");
});

it("handles an immediate rescatter, resubmit and retry", {
  timeout: 300_000,
}, async (context) => {
  await using site = await pythonSite(context);
  await site.startWorkers(2);
  expect(await site.run(again)).toBe("True\nTrue\nTrue");
});

it("shows a working dashboard link, and follows Dask's scheduler settings", {
  timeout: 300_000,
}, async (context) => {
  const prefix = "DASK_DISTRIBUTED__SCHEDULER__";
  await using site = await pythonSite(context, {
    schedulerArgs: ["--dashboard", "--dashboard-address", "127.0.0.1:0"],
    env: {
      [`${prefix}ALLOWED_FAILURES`]: "0",
      [`${prefix}BLOCKED_HANDLERS`]: "['run_function']",
      [`${prefix}WORKER_SATURATION`]: "2",
    },
  });
  await site.startWorkers(2);
  expect(await site.run(configured)).toBe("200 True\n1\nTrue");
  site.scheduler.kill("SIGTERM");
  const { all } = await site.scheduler;
  expect(all).toContain("distributed.scheduler.worker-saturation");
});
