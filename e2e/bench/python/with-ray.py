"""Does what map.py, submit-loop.py and latency.py do with Ray, which starts its own two workers."""

import json
import sys
import time

import ray
from serve import answer, check, now, percentiles


@ray.remote
def identity(x):
    return x


@ray.remote
def increment(x):
    return x + 1


def map(parameters):
    tasks = parameters["tasks"]
    numbers = list(range(tasks))
    start = now()
    futures = [identity.remote(number) for number in numbers]
    submit_seconds = now() - start
    values = ray.get(futures)
    seconds = now() - start
    check(values == numbers, "map")
    return {"seconds": seconds, "submitSeconds": submit_seconds}


SETTINGS = {"factor": 3}


def scaled(x):
    return SETTINGS["factor"] * x


@ray.remote
def model(x):
    return scaled(x) + 1


def submit_loop(parameters):
    numbers = range(parameters["tasks"])
    start = now()
    futures = [model.remote(number) for number in numbers]
    submit_seconds = now() - start
    values = ray.get(futures)
    seconds = now() - start
    check(values == [scaled(number) + 1 for number in numbers], "submit-loop")
    return {"seconds": seconds, "submitSeconds": submit_seconds}


def latency(parameters):
    milliseconds = []
    for i in range(parameters["tasks"]):
        if parameters["pauseMs"] > 0:
            time.sleep(parameters["pauseMs"] / 1000)
        start = now()
        result = ray.get(increment.remote(i))
        milliseconds.append((now() - start) * 1000)
        check(result == i + 1, "latency")
    return percentiles(milliseconds)


if __name__ == "__main__":
    parameters = json.loads(sys.argv[1])
    ray.init(num_cpus=2, include_dashboard=False, log_to_driver=False)
    programs = {"map": map, "submit-loop": submit_loop, "latency": latency}
    answer(lambda: programs[parameters["program"]](parameters))
