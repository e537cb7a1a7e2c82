// Tasks passed to `fireAndForget` run without a future, even if their client is closed at once.
import { appendFileSync, existsSync, readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Client, fireAndForget, LocalCluster } from "@acme/client";
import { expect, it, vi } from "vitest";

const save = async (id: number, file: string): Promise<void> => {
  await new Promise((resolve) => setTimeout(resolve, 20));
  appendFileSync(file, `${id}\n`);
};

it("runs fire-and-forget tasks after their futures and client are gone", async () => {
  const folder = await mkdtemp(join(tmpdir(), "acme-fire-"));
  try {
    await using cluster = await LocalCluster.start({ nWorkers: 1, logLevel: "silent" });
    const client = await Client.connect(cluster);
    const file = join(folder, "saved.txt");
    for (let id = 0; id < 30; id++) {
      const future = client.submit(save, [id, file]);
      fireAndForget(future);
      future.release();
    }
    await client.close();
    const saved = () => (existsSync(file) ? readFileSync(file, "utf8").trim().split("\n") : []);
    await vi.waitFor(() => expect(new Set(saved()).size).toBe(30), { timeout: 30_000 });
  } finally {
    await rm(folder, { recursive: true });
  }
});
