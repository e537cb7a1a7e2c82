#!/usr/bin/env node
// The `acme-worker` command. It is kept in git so that package managers can link it before the first build.

// Batch systems send SIGUSR1 before a job ends. By default Node would open its debugger, letting anyone on
// the machine run code as this user. So install the handler before any slow import.
process.on("SIGUSR1", () => {});
// A closed pipe or a full disk must not stop the worker.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
await import("../dist/bundle/cli.js");
