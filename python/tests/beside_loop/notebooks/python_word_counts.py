"""Sets, patterns, paths and containers of the standard library."""

import re
from collections import Counter, defaultdict
from pathlib import Path

WORD = re.compile(r"\w+")
ignored = {"the", "a", "of", "and"}
weights = defaultdict(lambda: 1, river=3)


def work(path):
    words = [word for word in WORD.findall(path.read_text()) if word not in ignored]
    return Counter(words), sum(weights[word] for word in words if word not in {"bend", "mill"})


inputs = [Path("north.txt"), Path("south.txt")]
# %% first kernel
for path in inputs:
    path.write_text(f"the {path.stem} bend of a river and the mill")
# %% use
print(set(inputs), WORD.match("river"), weights["river"])
# %% change
ignored.remove("the")
