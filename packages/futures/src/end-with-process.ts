// Closes clients when the event loop has drained, so that their clusters shut down cleanly.

interface Closable {
  close(): Promise<void>;
}

const clientsToClose = new Set<Closable>();

/** Closes the client when nothing else keeps the process alive. {@link cancelCloseOnExit} undoes this. */
export function closeOnExit(client: Closable): void {
  if (clientsToClose.size === 0) process.on("beforeExit", closeAll);
  clientsToClose.add(client);
}

export function cancelCloseOnExit(client: Closable): void {
  if (clientsToClose.delete(client) && clientsToClose.size === 0)
    process.off("beforeExit", closeAll);
}

function closeAll(): void {
  for (const client of clientsToClose) void client.close();
}
