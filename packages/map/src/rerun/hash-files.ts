// The two places where large files are hashed: this process, and the workers of a cluster.
import { hashFile } from "@acme/calls";
import type { HashFiles } from "@acme/changes";
import type { Client } from "@acme/futures";

/** Hashes files one at a time in this process. */
export const hashLocally: HashFiles = async (paths) => {
  const stamps = [];
  for (const path of paths) stamps.push(await hashFile(path));
  return stamps;
};

export const hashOnWorkers =
  (client: Client): HashFiles =>
  async (paths) => {
    // The tasks are not pure, since the same path may have different content next time.
    const futures = client.map(hashFile, [paths], { pure: false });
    try {
      return await Promise.all(futures.map((future) => future.result().catch(() => undefined)));
    } finally {
      for (const future of futures) future.release();
    }
  };
