from acme import ParallelMap


def same(channel, band=[8, 12]):  # noqa: B006
    return channel, band


returned = []
for channels, band in [
    ([1, 2, 3], [4, 7]),
    ([4, 5], [13, 30]),
    (6, [1, 2, 3]),
    ([7, 8, 9], range(2)),
]:
    with ParallelMap(same, channels, band=band, write_worker_results=False) as pmap:
        returned.append(pmap.compute())
