"""tqdm's bars in several processes, under the program's lock, and a bar over imap."""

import sys
from multiprocessing import Pool, RLock

from tqdm import tqdm, trange


def work(position):
    # Without times and rates, the bars are the same in each run.
    style = {"bar_format": "{desc} {n}/{total}\n", "mininterval": 0, "miniters": 1}
    total = sum(trange(3, desc=f"#{position}", position=0, file=sys.stderr, **style))
    tqdm.write(f"done {position}", file=sys.stderr)
    return total + position


if __name__ == "__main__":
    tqdm.set_lock(RLock())
    pool = Pool(2, initializer=tqdm.set_lock, initargs=(tqdm.get_lock(),))
    print(pool.map(work, range(4)))
    style = {"bar_format": "{n}/{total}", "mininterval": 0, "miniters": 1, "file": sys.stdout}
    print(list(tqdm(pool.imap(abs, range(5)), total=5, **style)))
