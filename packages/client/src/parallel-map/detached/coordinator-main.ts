// The program of a detached run's coordinators, started with its private folder, a role, and its job's name.
// It loads the package from outside its own bundle, since workers import shipped functions by their path.
import type { Request } from "../status/records.js";
import { readJson, requestPath } from "../status/records.js";

const [home = "", role = "", job] = process.argv.slice(2);
// Without a request, the run has ended while this job waited.
const run = readJson<Request>(requestPath(home)) ?? process.exit(0);
// The variables of this job would reach the workers' jobs, and tell them of CPUs and GPUs that are not theirs.
for (const name of Object.keys(process.env)) delete process.env[name];
Object.assign(process.env, run.env);
// Grid Engine warns of a suspension with USR1, at which Node would open its debugger.
for (const signal of ["SIGHUP", "SIGUSR1"] as const) process.on(signal, () => {});
const client: typeof import("./coordinator.js") = await import(
  new URL("./index.js", import.meta.url).href
);
if (run.module !== undefined) await import(run.module);
await client.coordinate(run, role, job);
process.exit(0);
