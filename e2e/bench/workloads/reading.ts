// Reading many tiny results in Python, beside reading them from joblib's cache.
import { join } from "node:path";
import type { Workload } from "../workload.js";

const calls = 10_000;
/** Lets both systems finish what they do after a map. */
const pauseSeconds = 2;

function read(name: string, packs: boolean): Workload {
  return {
    name,
    measures:
      `list(results) and table() of 10,000 integers${packs ? " in packs" : ""}, ${pauseSeconds} s after ` +
      'their map. "joblib" calls a function whose results its Memory has',
    others: ["joblib"],
    environment: "esi-acme-fits",
    insecure: true,
    async run(repetition) {
      const { checkout, folder, quick } = repetition;
      const parameters = { calls: quick ? calls / 10 : calls, packs, pauseSeconds };
      const command = repetition.command("read-results.py", parameters);
      const env = { PYTHONPATH: join(checkout, "python/src"), ACME_NODE: process.execPath };
      const { list, table } = await repetition.figuresOf({ ...command, env, cwd: folder });
      return { "list (s)": list!, "table (s)": table! };
    },
  };
}

export const reading: readonly Workload[] = [read("read-files", false), read("read-packed", true)];
