// `acme top` in a real terminal. It shows the cluster's state, fits the window, ignores control
// sequences in users' names, and restores the terminal.
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { Client, ParallelMap } from "@acme/client";
import { expect, it } from "vitest";
import { NamedCluster } from "../harness/named-cluster.js";
import { temporaryFolder } from "../map/fixtures/map-site.js";
import { itInSoak } from "../soak-mode.js";
import { inTerminal, needTerminal } from "../terminal.js";

const acme = fileURLToPath(new URL("../../../packages/acme/bin/acme.js", import.meta.url));

/** Has tasks that are done, one that failed, one that goes on, and a map with a failed call. */
async function busyCluster(name: string) {
  const cluster = await new NamedCluster(name).started();
  cluster.startWorkers(2);
  const client = await Client.connect(cluster.folder);
  await client.waitForWorkers(2);
  const evil = { "\u001b[31mred\u0007": (x: number) => x }["\u001b[31mred\u0007"] as (
    x: number,
  ) => number;
  const done = client.map(evil, [[1, 2, 3]]);
  await client.gather(done);
  const fail = () => {
    throw new RangeError("\u001b[2J\u001b]0;pwned\u0007 row 7 is empty");
  };
  await client
    .submit(fail, [])
    .result()
    .catch(() => {});
  const picky = (x: number) => {
    if (x === 2) throw new TypeError("no twos");
    return x;
  };
  const options = { client, output: "none", onError: "continue", progress: false } as const;
  await new ParallelMap(picky, [1, 2, 3, 4, 5]).compute(options);
  const endless = client.submit(() => new Promise(() => {}), [], { key: "endless-1" });
  const close = async () => {
    endless.release();
    await client.close();
    await cluster[Symbol.asyncDispose]();
  };
  return { cluster, [Symbol.asyncDispose]: close };
}

/** What stood on the screen when it was drawn for the last time. */
function lastScreen(written: string): string[] {
  const drawn = written.split("\u001b[H").at(-1) as string;
  const [shown = ""] = drawn.split("\u001b[?25h");
  const text = ["\r", "\u001b[K", "\n\u001b[J"].reduce(
    (all, one) => all.replaceAll(one, ""),
    shown,
  );
  return text.split("\n");
}

it("shows tasks, failures, maps and workers, and quits on q", {
  timeout: 120_000,
}, async (context) => {
  await needTerminal(context);
  await using busy = await busyCluster("busy");
  const { cluster } = busy;
  const place = { columns: 72, rows: 30, cwd: temporaryFolder(), env: cluster.env };
  const command = `sh -c '${process.execPath} ${acme} top busy; stty -a'`;
  // The second drawing, so that it is known to go on.
  const answers = [
    [/press q to quit/, ""],
    [/press q to quit/, "q"],
  ] as const;
  const { text, exitCode } = await inTerminal(command, { ...place, answers });
  expect(exitCode).toBe(0);
  const screen = lastScreen(text);
  const all = screen.join("\n");
  expect(screen[0]).toMatch(/^busy, up \d/);
  expect(screen[1]).toMatch(/^2 workers, 1 of 2 threads busy, .* used, \d client/);
  expect(all).toMatch(/^picky +\[#{10}\] +4\/5 +1 +failed /m);
  expect(all).toMatch(/RangeError: .* row 7 is empty$/m);
  expect(all).toMatch(/^picky: TypeError: no twos$/m);
  expect(all).toMatch(/^WORKERS +CPU +MEMORY/m);
  expect(screen.length).toBeLessThanOrEqual(30);
  for (const line of screen) expect(line.length).toBeLessThanOrEqual(72);
  // What users write steers nothing.
  expect(all).not.toMatch(/(?!\n)\p{Cc}/u);
  const [, after = ""] = text.split("\u001b[?25h\u001b[?1049l");
  expect(after).toMatch(/ icanon /);
  expect(after).toMatch(/ echo /);
  const small = await inTerminal(`${process.execPath} ${acme} top busy`, {
    ...{ ...place, columns: 30, rows: 8 },
    answers: [[/press q to quit/, "\u0003"]],
  });
  expect(small.exitCode).toBe(0);
  const narrow = lastScreen(small.text);
  expect(narrow.length).toBeLessThanOrEqual(8);
  for (const line of narrow) expect(line.length).toBeLessThanOrEqual(30);
  const once = await cluster.acme("top", "busy");
  expect([once.exitCode, once.stderr]).toEqual([0, ""]);
  expect(once.stdout).toMatch(/^busy, up .*\n2 workers, /);
  expect(once.stdout).not.toContain("\u001b");
});

itInSoak("reports an error if the cluster does not exist", async () => {
  await using cluster = new NamedCluster("other");
  const { exitCode, stderr, stdout } = await cluster.acme("top", join("nobody"));
  expect([exitCode, stdout]).toEqual([1, ""]);
  expect(stderr).toMatch(/^acme: There is no cluster directory/);
});
