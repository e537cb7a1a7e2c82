// After a scheduler has shut down, the page should still show how its work ended. `awaitFinalState` long-polls for
// the final state that a scheduler sends on a clean shutdown. This needs no timer, so it also works in a background
// tab.
import type { Ending } from "@acme/protocol/dashboard";

const retryMs = 2000;

/**
 * Resolves to the scheduler's final state. A browser opens only six connections per server, so only the tab
 * that holds a lock sends the request, and it broadcasts the response. Over plain HTTP from another
 * machine, browsers provide no locks, and this never resolves.
 */
export function awaitFinalState(headers: Record<string, string>): Promise<Ending> {
  return new Promise((resolve) => {
    // Name the channel by the full URL, because schedulers behind a proxy share an origin.
    const url = new URL("end.json", location.href).href;
    const channel = new BroadcastChannel(url);
    let hasEnded = false;
    const end = (finalState: Ending) => {
      hasEnded = true;
      channel.close();
      resolve(finalState);
    };
    channel.onmessage = ({ data }: MessageEvent<Ending>) => end(data);
    const longPoll = async () => {
      while (!hasEnded) {
        const finalState = await fetchFinalState(url, headers);
        if (finalState === undefined) await new Promise((wake) => setTimeout(wake, retryMs));
        else if (!hasEnded) {
          channel.postMessage(finalState);
          end(finalState);
        }
      }
    };
    // A sandboxed frame is refused the lock.
    navigator.locks?.request(url, longPoll).catch(() => {});
  });
}

/** Requests the final state. Returns undefined on failure: the page's regular polls already show such errors. */
async function fetchFinalState(
  url: string,
  headers: Record<string, string>,
): Promise<Ending | undefined> {
  try {
    const response = await fetch(url, { headers });
    return response.ok ? await response.json() : undefined;
  } catch {
    return undefined;
  }
}
