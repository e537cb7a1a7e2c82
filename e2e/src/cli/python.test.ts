// A client of the newest Dask, with only the environment that `acme env` prints, finds the
// scheduler, authenticates in both directions, and identifies the scheduler.
import { execa } from "execa";
import { expect, it } from "vitest";
import { NamedCluster } from "../harness/named-cluster.js";
import { pythonFor } from "../python/site.js";

const program = `
from distributed import Client
client = Client(timeout="20s")
print(client.scheduler_info(n_workers=0)["id"], client.scheduler.address)
`;

it("a Python client connects with the environment that acme env prints", {
  timeout: 300_000,
}, async (context) => {
  const python = pythonFor(context);
  await using cluster = await new NamedCluster("python").started();
  const { stdout: lines } = await cluster.acme("env", "python");
  const { stdout } = await execa("sh", ["-c", `${lines}\nexec "${python}" -c '${program}'`]);
  expect(stdout).toMatch(/^Scheduler-[0-9a-f-]{36} tls:\/\/127\.0\.0\.1:\d+$/);
});
