// Futures get what the program has changed in its modules and globals, and fail if they would lose a change.
import { mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { linkAcme, runProgram, writeProject } from "./fixtures/beside-loop.js";

it("futures give the values of plain calls, or fail", async () => {
  const folder = realpathSync(mkdtempSync(join(tmpdir(), "acme-set-up-")));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  linkAcme(folder);
  writeProject(folder, {
    "model.mjs": `let rate = 1, count = 0;
      export const config = { gain: 1 };
      export const setRate = (to) => { rate = to; };
      export const priced = (x) => x * rate * config.gain;
      export const counted = () => ++count > 0;`,
    "main.mjs": `import { Client, delayed, LocalCluster } from "@acme/acme";
      import { config, counted, priced, setRate } from "./model.mjs";
      const cluster = await LocalCluster.start({ nWorkers: 1, threadsPerWorker: 1 });
      const client = await Client.connect(cluster, { closesCluster: true });
      const outcome = (future) => future.result().catch((error) => error.code);
      const futures = [client.submit(priced, [2])];
      await futures[0].result();
      for (const rate of [3, 5, 1]) {
        setRate(rate);
        futures.push(client.submit(priced, [2]));
      }
      config.gain = 10;
      futures.push(...client.map((x) => priced(x), [[2]]), client.compute(delayed(priced)(3)));
      globalThis.offset = 7;
      futures.push(client.submit(() => globalThis.offset, []), client.submit(counted, []));
      const found = [];
      const shared = new Int32Array(new SharedArrayBuffer(4));
      futures.push(client.submit((x) => { found.push(x); }, [1]));
      futures.push(client.submit((cells) => cells[0], [shared]));
      futures.push(client.submit((cells) => { cells[0] = 1; }, [shared]));
      futures.push(client.submit(() => { Atomics.add(shared, 0, 1); }, []));
      console.log(JSON.stringify(await Promise.all(futures.map(outcome))), found.length);
      await client.close();`,
  });
  const { stdout, stderr } = await runProgram(folder, "main.mjs");
  const lost = "CHANGES_VARIABLE";
  expect(stdout, stderr).toBe(
    `${JSON.stringify([2, 6, 10, 2, 20, 30, 7, true, lost, 0, lost, lost])} 0`,
  );
});
