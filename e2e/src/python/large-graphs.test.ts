// Large arguments from Python programs kill no worker and lose no data, whichever process
// materializes their graphs. Uses workers with little memory, no Python beside the scheduler, and
// arguments in proportion.
import { expect, it } from "vitest";
import { pythonSite } from "./site.js";

const program = `
import os, re
import dask.array as da
import numpy as np
import pandas as pd
from distributed import Client
from distributed.diagnostics.plugin import ForwardOutput

def total(values):
    assert values.flags.aligned
    return int(values.sum())

def whole(megabytes, value):
    return np.full(megabytes * 125_000, float(value))

if __name__ == "__main__":
    client = Client(timeout="20s")
    client.register_plugin(ForwardOutput())
    client.wait_for_workers(2)
    pids = client.run(os.getpid)
    kept = client.scatter(list(range(8)), hash=False)
    print(client.submit(total, whole(120, 1)).result())
    print(client.gather([client.submit(total, whole(8, value)) for value in range(5)]))
    print(client.gather(client.map(total, [whole(8, value) for value in range(5)])))
    print(int(da.from_array(whole(16, 2), chunks=500_000).sum().compute()))
    used = whole(40, 2)
    print(client.gather(client.map(lambda index: int(used[index]), range(3))))
    frame = pd.DataFrame({"a": whole(16, 3), "b": np.arange(2_000_000)})
    print(client.submit(lambda one: int(one.a.sum()), frame).result())
    text = os.urandom(20_000_000)
    print(client.submit(lambda one: one == text, text).result())
    print(client.gather(client.map(len, [text, "\u00e9" * 1_000_000])))
    print(client.gather(kept), client.run(os.getpid) == pids)
    print(set(re.findall(r"out-of-band function '(\\w+)'", str(client.get_worker_logs()))))
`;

it("forwards large arguments without deserializing them", { timeout: 300_000 }, async (context) => {
  await using site = await pythonSite(context, { python: "none" });
  await site.startWorkers(2, { args: ["--memory-limit", "480MB"] });
  expect(await site.run(program)).toBe(
    [
      15_000_000,
      "[0, 1000000, 2000000, 3000000, 4000000]",
      "[0, 1000000, 2000000, 3000000, 4000000]",
      4_000_000,
      "[2, 2, 2]",
      6_000_000,
      "True",
      "[20000000, 1000000]",
      "[0, 1, 2, 3, 4, 5, 6, 7] True",
      "{'getpid'}",
    ].join("\n"),
  );
});

const tiles = `
import dask.array as da
import dask.dataframe as dd
import numpy as np
import pandas as pd
from distributed import Client

def both(pair):
    one, other = pair.values()
    assert one is other and one.flags.aligned and one.flags.writeable
    return one

client = Client(timeout="20s")
numbers = np.arange(6_000_000).reshape(2_000, 3_000)
print(np.array_equal((da.from_array(numbers, chunks=700) + 1).compute(), numbers + 1))
for dtype in ["f4", "c16", "?", ">i4", "M8[s]", "U3", "i2,f8", "O"]:
    whole = numbers[:100].astype(dtype)
    parts = [whole[:, 5:1_500], whole.T[::2], whole.T, whole[:3, :3], np.ma.array(whole[:, ::2])]
    for some in [parts[:-1], parts]:
        back = client.gather(client.map(both, [{1: one, 2: one} for one in some], pure=False))
        assert all(type(a) is type(b) and np.array_equal(a, b) for a, b in zip(back, some)), dtype
print(dd.from_pandas(pd.DataFrame({"a": numbers[:400].ravel()}), 6).a.sum().compute())
`;

it.for(["none", "own"] as const)(
  "forwards array tiles, and delivers intact what Python deserializes (helper: %s)",
  { timeout: 300_000 },
  async (python, context) => {
    await using site = await pythonSite(context, { python });
    await site.startWorkers(2, { args: ["--memory-limit", "800MB"] });
    expect(await site.run(tiles)).toBe("True\n719999400000");
  },
);
