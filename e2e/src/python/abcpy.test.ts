// ABCpy programs run on our cluster after changing one import. Tested with its real base classes,
// which need none of the many packages that its samplers do.
import { existsSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { execa } from "execa";
import { expect, it } from "vitest";
import { TestFolder } from "../cluster-processes/processes.js";
import { skipWithReason } from "../skip-with-reason.js";
import { pythonFor, pythonSite } from "./site.js";

const ours = fileURLToPath(new URL("../../../python/src", import.meta.url));

const program = `
import os
from acme_abcpy import Backend

class Model:
    def __init__(self, factor):
        self.factor = factor
    def times(self, x):
        return self.factor * x
    @staticmethod
    def twice(x):
        return 2 * x

class Sampler:
    def __init__(self, backend, data):
        self.backend = backend
        self.earlier = backend.map(abs, data)
    def simulate(self, x):
        return x + 1
    def misuse(self, x):
        return self.backend.size()
    def run(self, method):
        return self.backend.collect(self.backend.map(method, self.earlier))

if __name__ == "__main__":
    backend = Backend()
    print(backend.size())
    data = backend.parallelize([1, 2, 3, 4])
    pids = backend.collect(backend.map(lambda x: os.getpid(), data))
    print(os.getpid() in pids)
    table = backend.broadcast({"ten": 10, "seen": 0})
    def model(x):
        table.value()["seen"] += 1
        return x * table.value()["ten"], table.value()["seen"] > 0
    print(backend.collect(backend.map(model, data)), table.value()["seen"])
    tens = backend.map(lambda pair: pair[0] + 1, backend.map(model, data))
    print(backend.collect(tens), backend.collect(data), backend.collect(backend.map(abs, backend.parallelize([]))))
    print([backend.collect(backend.map(f, data))[0] for f in (Model(3).times, Model.twice, abs)])
    try:
        backend.collect(backend.map(lambda x: 1 / (x - 3), data))
    except ZeroDivisionError as error:
        print(type(error).__name__)
    sampler = Sampler(backend, data)
    print(sampler.run(sampler.simulate))
    try:
        sampler.run(sampler.misuse)
    except RuntimeError as error:
        print(str(error).split(",")[0])
`;

it("runs ABCpy's maps on Python workers", { timeout: 300_000 }, async (context) => {
  const python = pythonFor(context);
  using folder = new TestFolder();
  const target = folder.file("packages");
  const install = ["-m", "pip", "install", "--quiet", "--no-deps", "--target", target];
  await execa(python, [...install, "abcpy==0.6.3"], { reject: false });
  if (!existsSync(target)) skipWithReason(context, "ABCpy cannot be installed here");
  const env = { PYTHONPATH: `${ours}:${target}` };
  await using site = await pythonSite(context, { env });
  await site.startWorkers(2);
  expect((await site.run(program)).split("\n")).toEqual([
    "2",
    "False",
    "[(10, True), (20, True), (30, True), (40, True)] 0",
    "[11, 21, 31, 41] [1, 2, 3, 4] []",
    "[3, 2, 1]",
    "ZeroDivisionError",
    "[2, 3, 4, 5]",
    "the backend was sent to a call of map()",
  ]);
});
