#!/usr/bin/env node
// Kept in git so that package managers can link the command before the first build.

// Batch systems send it before a job ends. Node would open its debugger, through which everybody on
// this machine could run code as this user: so this comes before all that takes time to load.
process.on("SIGUSR1", () => {});
process.stdout.on("error", ({ code, message }) => {
  // As in `acme list | head -1`: nobody reads the rest.
  if (code === "EPIPE") process.exit();
  process.stderr.write(
    `acme: standard output cannot be written, so it is incomplete: ${message}\n`,
  );
  process.exit(1);
});
process.stderr.on("error", () => {});
await import("../dist/bundle/cli.js");
