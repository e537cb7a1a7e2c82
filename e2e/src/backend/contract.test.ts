// Runs one program on each backend. It must report the same results, however it was launched.
import { fileURLToPath } from "node:url";
import { LocalCluster } from "@acme/client";
import { execa } from "execa";
import { expect, it } from "vitest";
import { firstInCi, itInSoak } from "../soak-mode.js";
import { contract, program } from "./fixtures/contract.js";
import { MpiSite } from "./fixtures/launchers.js";

const oneSlot = { nWorkers: 1, threadsPerWorker: 1 };
it("the backend contract holds on this machine", async () => {
  const { stdout } = await execa("node", [program]);
  const { size, ...reported } = JSON.parse(stdout);
  expect(reported).toEqual(contract);
  expect(size).toBeGreaterThan(0);
});

it("the backend contract holds on the cluster that Dask's configuration names", async () => {
  await using cluster = await LocalCluster.start({ ...oneSlot, security: false });
  const env = { DASK_SCHEDULER_ADDRESS: cluster.schedulerAddress };
  const { stdout } = await execa("node", [program], { env });
  expect(JSON.parse(stdout)).toEqual({ ...contract, size: 1 });
});

it("the backend prefers the launching system's cluster to Dask's configured one", async () => {
  const starter = fileURLToPath(new URL("fixtures/starter.mjs", import.meta.url));
  const env = { DASK_SCHEDULER_ADDRESS: "tcp://127.0.0.1:1" };
  const { stdout } = await execa("node", ["--import", starter, program], { env });
  expect(JSON.parse(stdout)).toEqual({ ...contract, size: 1 });
});

it.for(
  firstInCi(1, [
    ["node", "opened"],
    ["mpirun", "RANKS_IN_USE"],
  ]),
)("runs a sampler's methods by %s, and shows their output", async ([how, second], context) => {
  const sampler = fileURLToPath(new URL("fixtures/sampler.mjs", import.meta.url));
  using site = how === "mpirun" ? new MpiSite("mpich", context) : undefined;
  const { stdout, stderr } = await (site?.run("mpich", 2, [sampler]) ?? execa("node", [sampler]));
  const values = [
    [10, 1],
    [20, 1],
  ];
  expect(JSON.parse(stdout)).toEqual({
    arrow: values,
    bound: values,
    misuse: "BACKEND_IN_CALL",
    second,
  });
  expect(stderr).toContain("[bound simulate 1] out 2\n[bound simulate 1] error 2\n");
});

itInSoak("requires ACME_WORLD_SIZE under a launcher that sets no size", async (context) => {
  using site = new MpiSite("mpichWithPort", context);
  const withoutSize = await site.run("mpichWithPort", 2, [program], { reject: false });
  expect(withoutSize.stderr).toContain("UnknownLauncherError: a launcher has set PMI_ID");
  expect(withoutSize.exitCode).not.toBe(0);
  const { stdout } = await site.run("mpichWithPort", 3, [program], {
    env: { ACME_WORLD_SIZE: "3" },
  });
  expect(JSON.parse(stdout)).toEqual({ ...contract, size: 2 });
});

it.for(firstInCi(1, ["openmpi", "mpich"] as const))(
  "the backend contract holds under mpirun of %s",
  async (kind, context) => {
    using site = new MpiSite(kind, context);
    const { stdout } = await site.run(kind, 3, [program]);
    expect(JSON.parse(stdout)).toEqual({ ...contract, size: 2 });
  },
);
