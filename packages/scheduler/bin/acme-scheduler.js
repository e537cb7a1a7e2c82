#!/usr/bin/env node
// Kept in git so that package managers can link the command before the first build.

// Batch systems send SIGUSR1 before a job ends. By default Node then opens its debugger, which lets anyone
// on the machine run code as this user. So install the handler before any slow import.
process.on("SIGUSR1", () => {});
// A closed pipe or a full disk must not stop the scheduler.
for (const stream of [process.stdout, process.stderr]) stream.on("error", () => {});
await import("../dist/bundle/cli.js");
