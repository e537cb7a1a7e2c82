// Starts workers as SLURM jobs, holds them for a while, closes the cluster, and prints when, in seconds
// since 1970. The Python program of the same name does the same with dask-jobqueue.
import { setTimeout as sleep } from "node:timers/promises";
import { SLURMCluster } from "@acme/jobqueue";
import { parametersOf, report } from "./serve.js";

const { workers, host, holdSeconds } = parametersOf<{ host: string; holdSeconds: number }>();
const timeoutMs = 600_000;
const now = () => Date.now() / 1_000;

const job = { cores: 1, memory: "256 MB", queue: "8GBXS", nanny: false };
const cluster = await SLURMCluster.start({ ...job, host, startTimeoutMs: timeoutMs });
const scale = now();
await cluster.scale(workers);
await cluster.waitForWorkers(workers, { timeoutMs });
const registered = now();
await sleep(holdSeconds * 1_000);
const close = now();
await cluster.close();
report({ scale, registered, close, closed: now() });
