// Loops of `submit` and `compute` in a Python client. Each graph has its own outcome although most
// are materialized in batches, and none waits for a worker that cannot answer.

import { MaterializedReader, runFields } from "@acme/python";
import { execa } from "execa";
import { expect, it } from "vitest";
import { pythonFor, pythonSite } from "./site.js";

const head = `
import ctypes, dataclasses, os, pathlib, sys, time
import dask, numpy
from distributed import Client, wait

def opened(n, packer):
    if n < 0 and os.getpid() != packer:
        raise ValueError(f"spoilt {n}")
    return Box(n, packer)

class Box:
    def __init__(self, n, packer=os.getpid()):
        self.n, self.packer = n, packer

    def __reduce__(self):
        return opened, (self.n, self.packer)

def count_questions(dask_worker):
    run, dask_worker.questions = dask_worker.handlers["run"], 0
    def counted(comm, function, **rest):
        dask_worker.questions += b"acme_unfold" in function
        return run(comm, function, **rest)
    dask_worker.handlers["run"] = counted

def outcome(future):
    error = future.exception(timeout=30)
    return future.result() if error is None else f"{type(error).__name__} {error.__cause__}"

client = Client(timeout="20s")
client.run(count_questions)
questions = lambda: sum(client.run(lambda dask_worker: dask_worker.questions).values())
`;

const submits = `${head}
@dataclasses.dataclass
class Run:
    box: Box
    path: pathlib.Path
    data: numpy.ndarray

async def call(run, before):
    run.data += 1
    return f"{run.box.n} {run.path} {run.data.sum()} {before}"

before = client.scatter("x")
for n in [1, 2, -3, 4]:
    print(outcome(client.submit(call, Run(Box(n), pathlib.Path("a"), numpy.full(50_000, n)), before)))
    if n == 1:
        first = questions()
print(questions() - first)
`;

const computes = `${head}
lazy = lambda n: dask.delayed(lambda box: box.n)(dask.delayed(lambda box: box)(Box(n)))
futures = [client.compute(lazy(-n if n % 100 == 7 else n)) for n in range(300)]
wide = client.map(abs, range(5_000), priority=-1)
total = client.compute(dask.delayed(sum)([*futures[:7], wide[0]]))
print([found for n, found in enumerate(map(outcome, futures)) if found != n], total.result())
print(wide[-1].result(), questions() < 150)
`;

const locked = `${head}
def hold(seconds, mark):
    pathlib.Path(mark).touch()
    ctypes.PyDLL(None).sleep(seconds)

slow, other = client.nthreads()
client.submit(hold, 0, sys.argv[1]).result()
marks = [sys.argv[1] + end for end in "ab"]
long = client.submit(hold, 8, marks[0], workers=slow)
# With more tasks the other one seems busier.
short = [client.submit(hold, seconds, marks[1], workers=other) for seconds in (1, 0)]
while not all(map(os.path.exists, marks)):
    time.sleep(0.01)
began = time.monotonic()
print(client.gather(client.map(abs, [-1, -2], workers=other)), time.monotonic() - began < 6)
`;

it("a submit loop needs one Python request, and an unreadable argument fails only its task", async (context) => {
  await using site = await pythonSite(context, { python: "none" });
  await site.startWorkers(1, { nanny: false });
  const lines = ["1 a 100000 x", "2 a 150000 x", "RuntimeError spoilt -3", "4 a 250000 x", "0"];
  expect((await site.run(submits)).split("\n")).toEqual(lines);
});

it.for(["none", "own"] as const)(
  "batched graphs fail individually (helper: %s)",
  async (python, context) => {
    await using site = await pythonSite(context, { python });
    await site.startWorkers(1, { nanny: false });
    const errors = [7, 107, 207].map((n) => `'RuntimeError spoilt -${n}'`);
    expect(await site.run(computes)).toBe(`[${errors.join(", ")}] 21\n4999 True`);
  },
);

it("a graph does not wait for a worker whose task holds Python's global lock", async (context) => {
  await using site = await pythonSite(context, { python: "none" });
  await site.startWorkers(2, { nanny: false });
  expect(await site.run(locked, [site.home.file("begun")])).toBe("[1, 2] True");
});

const answering = `
import asyncio, sys
from distributed.worker import run

function, kwargs = map(bytes.fromhex, sys.stdin.read().split())
print(asyncio.run(run(None, None, function, kwargs=kwargs))["result"].data.hex())
`;

it("a worker answers a request whose fields are all bytes", async (context) => {
  const { function: called, kwargs } = runFields({ token: 1 });
  const input = [called, kwargs].map((bytes) => Buffer.from(bytes).toString("hex")).join(" ");
  const { stdout } = await execa(pythonFor(context), ["-c", answering], { input });
  expect(() => new MaterializedReader().take(Buffer.from(stdout, "hex"))).toThrow("has forgotten");
});

const importing = `
import pathlib, sys
from distributed import Client

client, folder = Client(timeout="20s"), pathlib.Path(sys.argv[1])
handler = "signal.signal(signal.SIGUSR2, signal.SIG_IGN)"
# Every import leaves a line, and one module would hide that it was imported in another thread.
modules = {
    "strict": handler,
    "lenient": f"with contextlib.suppress(ValueError): {handler}; is_set = True",
}
for name, line in modules.items():
    (folder / f"{name}.py").write_text(f"""
import contextlib, signal
with open(__file__ + ".imports", "a") as file: file.write("x")
is_set = {name == "strict"}
{line}
def check(): return is_set
""")
client.run(lambda: sys.path.append(str(folder)))
sys.path.append(str(folder))
for name in modules:
    print(client.submit(__import__(name).check).result(), (folder / f"{name}.py.imports").read_text())
`;

it("a worker imports the modules of a graph once, and in its main thread", async (context) => {
  await using site = await pythonSite(context, { python: "none" });
  await site.startWorkers(1, { nanny: false });
  expect(await site.run(importing, [site.home.path])).toBe("True xx\nTrue xx");
});
