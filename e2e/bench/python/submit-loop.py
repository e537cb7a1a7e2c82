"""Submits calls one by one without waiting, and gathers them."""

from serve import check, now, serve

SETTINGS = {"factor": 3}


def scaled(x):
    return SETTINGS["factor"] * x


def model(x):
    return scaled(x) + 1


def work(client, parameters):
    numbers = range(parameters["tasks"])
    start = now()
    futures = [client.submit(model, number) for number in numbers]
    submit_seconds = now() - start
    values = client.gather(futures)
    seconds = now() - start
    check(values == [model(number) for number in numbers], "submit-loop")
    return {"seconds": seconds, "submitSeconds": submit_seconds}


if __name__ == "__main__":
    serve("submit-loop")
