// The coordination objects that clients share by name through the scheduler. They interoperate with Dask's
// classes of the same names.

export { Queue, type QueueOptions } from "./queue.js";
export { Lock, Semaphore, type SemaphoreOptions } from "./semaphore.js";
export { Event, type SharedValue, Variable } from "./shared-values.js";
