// The job scripts of runs that 0.6.0 or an earlier release has submitted start this path. They may still be in the
// queue when acme is upgraded.
await import(import.meta.resolve("@acme/map/coordinator-main"));
