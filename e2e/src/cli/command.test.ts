// The `acme` command with a real scheduler. Only output meant for shells goes to stdout, and the
// token is sent only to the cluster's own scheduler.
import { createServer } from "node:http";
import { expect, it } from "vitest";
import { NamedCluster } from "../harness/named-cluster.js";

it("lists clusters, and prints a cluster's environment and status", async () => {
  await using cluster = await new NamedCluster("front").started();
  const list = await cluster.acme("list");
  expect([list.exitCode, list.stdout]).toEqual([0, ""]);
  expect(list.stderr).toMatch(/^front {2}alive {2}tls:\/\/127\.0\.0\.1:\d+ {2}process \d+$/);
  const env = await cluster.acme("env", "front");
  expect([env.exitCode, env.stderr]).toEqual([0, ""]);
  const lines = env.stdout.split("\n");
  const [page, ...others] = lines.toReversed();
  expect(page).toMatch(
    /^export DASK_DISTRIBUTED__DASHBOARD__LINK='http:.*\/status\?token=[\w-]+'$/,
  );
  expect(others).toHaveLength(9);
  for (const line of others) expect(line).toMatch(/^export DASK_[A-Z_]+=[\w:/.-]+$/);
  const status = await cluster.acme("status", "front");
  const link = `${cluster.pageUrl}/status?token=${cluster.token}`;
  expect([status.exitCode, status.stdout]).toEqual([0, link]);
  expect(status.stderr).toMatch(/^0 workers with 0 threads/);
  // Without a name, the only one that runs.
  const json = await cluster.acme("status", "--json");
  expect(JSON.parse(json.stdout)).toMatchObject({ workerCount: 0, tasks: { memory: 0 } });
});

it("does not send the token to another process on a dead scheduler's port", async () => {
  await using cluster = await new NamedCluster("gone").started();
  const { httpPort } = cluster;
  cluster.scheduler.kill("SIGKILL");
  await cluster.scheduler;
  expect((await cluster.acme("list")).stderr).toMatch(/^gone {2}stale /);
  let asked = 0;
  const stranger = createServer((_, response) => {
    asked += 1;
    response.end("{}");
  });
  await new Promise<void>((resolve) => stranger.listen(httpPort, "127.0.0.1", resolve));
  const status = await cluster.acme("status", "gone");
  stranger.close();
  expect([status.exitCode, asked]).toEqual([1, 0]);
  expect(status.stderr).toMatch(
    /The scheduler of cluster gone does not answer .*acme-scheduler\S* --name gone/,
  );
  const env = await cluster.acme("env", "gone");
  expect([env.exitCode, env.stdout]).toEqual([0, expect.stringMatching(/^export DASK_SCHEDULER/)]);
  expect(env.stderr).toMatch(/^acme: The scheduler of cluster gone does not answer at tls:/);
  const nobody = await cluster.acme("env", "nobody");
  expect([nobody.exitCode, nobody.stdout]).toEqual([1, ""]);
  expect(nobody.stderr).toMatch(/^acme: There is no cluster directory/);
});
