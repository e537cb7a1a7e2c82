// Closes clients when the event loop has drained, so that their clusters shut down cleanly.

interface Closable {
  close(): Promise<void>;
}

const closeAtExit = new Set<Closable>();

/** Closes the client when nothing else keeps the process alive. {@link forget} undoes this. */
export function endWithProcess(client: Closable): void {
  if (closeAtExit.size === 0) process.on("beforeExit", closeAll);
  closeAtExit.add(client);
}

export function forget(client: Closable): void {
  if (closeAtExit.delete(client) && closeAtExit.size === 0) process.off("beforeExit", closeAll);
}

function closeAll(): void {
  for (const client of closeAtExit) void client.close();
}
