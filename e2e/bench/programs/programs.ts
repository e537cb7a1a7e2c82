// Runs trivial programs: as calls of a map, or each as a task of its own. With `keeps`, what they write
// is returned and goes into a file for each. What python/with-hyperqueue.py does.
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { command, describeRun, ParallelMap } from "@acme/client";
import { check, secondsSince, serve } from "./serve.js";

interface Programs {
  readonly tasks: number;
  readonly folder: string;
  readonly keeps: boolean;
  readonly isMap: boolean;
  /** Only the programs of a map with a run folder are observed. */
  readonly isStored: boolean;
}

await serve<Programs>(async (client, { tasks, folder, keeps, isMap, isStored }) => {
  const program = keeps
    ? command("/bin/echo", ["{0}"], { log: join(folder, "{0}.log") })
    : command("/bin/true");
  const numbers = Array.from({ length: tasks }, (_, i) => i);
  const startMs = performance.now();
  if (isStored) {
    const outputDir = join(mkdtempSync(join(folder, "run-")), "out");
    await new ParallelMap(program, numbers).compute({ output: "packed", outputDir, client });
    const seconds = secondsSince(startMs);
    check((await describeRun(outputDir)).done === tasks, "programs");
    return { seconds };
  }
  const values = isMap
    ? await new ParallelMap(program, numbers).compute({ output: "memory", client })
    : await client.gather(client.map(program, [numbers]));
  const seconds = secondsSince(startMs);
  const expected = (i: number) => (keeps ? String(i) : "");
  check(values.length === tasks && values.every((value, i) => value === expected(i)), "programs");
  return { seconds };
});
