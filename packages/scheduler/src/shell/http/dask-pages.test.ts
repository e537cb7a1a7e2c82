// What JupyterLab's Dask extension asks for, in dask's shapes; and that a frame is a page like any other to
// those without the token.
import { expect, it, onTestFinished } from "vitest";
import { startScheduler } from "../scheduler-server.js";

const token = "a-token-of-more-than-16-characters";
const html = { accept: "text/html" };

async function served(): Promise<
  (path: string, headers?: Record<string, string>) => Promise<Response>
> {
  const options = { httpAddress: "127.0.0.1:0", httpToken: token, logLevel: "silent" } as const;
  const scheduler = await startScheduler(options);
  onTestFinished(() => scheduler.close());
  return (path, headers = {}) =>
    fetch(`http://127.0.0.1:${scheduler.httpPort}${path}`, { headers });
}

it("lists plots under dask's names, each of which may be framed", async () => {
  const get = await served();
  const answer = await get(`/individual-plots.json?token=${token}`);
  const plots = (await answer.json()) as Record<string, string>;
  expect(plots).toMatchObject({
    "Individual Task Stream": "/individual-task-stream",
    "Individual Workers Memory": "/individual-workers-memory",
    "Individual Progress": "/individual-progress",
  });
  for (const path of Object.values(plots)) {
    // Without cookies: a browser keeps none for a frame in another site's page.
    const plot = await get(`${path}?token=${token}`, html);
    const page = await plot.text();
    expect([plot.status, plot.redirected]).toEqual([200, false]);
    expect(plot.headers.get("x-frame-options")).toBeNull();
    expect(plot.headers.get("content-security-policy")).not.toContain("frame-ancestors");
    expect(page).toMatch(/<html data-view="\w*"/);
    const parts = [...page.matchAll(/(?:href|src)="(dashboard[^"]+)"/g)].map(([, part]) => part);
    expect(parts).toHaveLength(2);
    for (const part of parts) expect((await get(`/${part}`)).status).toBe(200);
    expect((await get(path, html)).status).toBe(401);
  }
  expect(
    (await get("/status", { authorization: `Bearer ${token}` })).headers.get("x-frame-options"),
  ).toBe("DENY");
});

it("serves counts and the list of workers", async () => {
  const get = await served();
  const counts = await get(`/json/counts.json?token=${token}`);
  expect(await counts.json()).toMatchObject({ workers: 0, tasks: 0, cores: 0, desired_workers: 0 });
  const workers = await get("/info/main/workers.html", { authorization: `Bearer ${token}` });
  expect([workers.status, await workers.text()]).toEqual([
    200,
    expect.stringContaining("<th>address"),
  ]);
});
