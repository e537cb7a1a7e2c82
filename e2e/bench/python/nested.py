"""Maps a function that sends tasks of its own to the cluster that runs it, and waits for them."""

from distributed import worker_client
from serve import check, now, serve


def child(y, x):
    return 10 * x + y


def parent(x):
    with worker_client() as client:
        return sum(client.gather(client.map(child, [1, 2, 3, 4], x=x)))


def work(client, parameters):
    numbers = range(parameters["tasks"])
    start = now()
    values = client.gather(client.map(parent, numbers))
    seconds = now() - start
    check(values == [40 * number + 10 for number in numbers], "nested")
    return {"seconds": seconds}


if __name__ == "__main__":
    serve("nested")
