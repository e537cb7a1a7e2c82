"""What programs/spark.ts does, by PySpark's own RDDs."""

import json
import sys
import time

from pyspark import SparkConf, SparkContext

given = json.loads(sys.argv[1])
settings = {
    "spark.master": given["master"],
    "spark.app.name": "bench",
    "spark.executor.cores": "1",
    "spark.executor.memory": "1g",
    "spark.cores.max": "2",
    "spark.ui.showConsoleProgress": "false",
}
sc = SparkContext(conf=SparkConf().setAll(settings.items()))


def compute(f, count):
    return sc.parallelize(range(count)).map(f).collect()


def add(x):
    return x + 1


def pause(x):
    time.sleep(0.02)


compute(add, 2)
times = {"first result (ms)": 1000 * time.time() - given["startedMs"]}
while sc._jsc.sc().getExecutorMemoryStatus().size() < 3:
    time.sleep(0.1)
compute(add, 100)
for name, f, count in [
    ("1,000 trivial items", add, 1_000),
    ("10,000 trivial items", add, 10_000),
    ("200 items of 20 ms", pause, 200),
]:
    start = time.perf_counter()
    results = compute(f, count)
    times[f"{name} (ms)"] = 1000 * (time.perf_counter() - start)
    assert len(results) == count
print("done", json.dumps(times), flush=True)
sc.stop()
