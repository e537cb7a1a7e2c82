#!/usr/bin/env node
// Starts the `acme` command. Kept in git so that package managers can link it before the first build.

// Batch systems send SIGUSR1 before a job ends. By default Node then opens its debugger, which lets anyone
// on this machine run code as this user. So install the handler before the slow imports.
process.on("SIGUSR1", () => {});
process.stdout.on("error", ({ code, message }) => {
  // The reader has closed the pipe, as in `acme list | head -1`.
  if (code === "EPIPE") process.exit();
  process.stderr.write(
    `acme: standard output cannot be written, so it is incomplete: ${message}\n`,
  );
  process.exit(1);
});
process.stderr.on("error", () => {});

// Commands that seldom load a user's JavaScript start from one script. With such code it costs more than it saves.
const [command, ...words] = process.argv.slice(2);
const namesNoJavaScript = (word) => /^(?:-c|--command)(?:=|$)|\.py(?:[#:]|$)/.test(word);
const joinedCommands = ["accept", "cancel", "log", "redo", "results", "sbatch", "serve"];
const isJoined =
  joinedCommands.includes(command) || (command === "map" && words.some(namesNoJavaScript));
await import(isJoined ? "../dist/bundle/joined-main.js" : "../dist/bundle/cli.js");
