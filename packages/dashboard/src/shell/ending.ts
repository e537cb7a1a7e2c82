// Waits for the last answer of a scheduler that shuts down in good order. No timer is involved while the
// scheduler is there, so a tab in the background gets it too.
import type { Ending } from "@acme/protocol/dashboard";

const retryMs = 2000;

/**
 * A browser opens only six connections to a server, so the tabs of one dashboard share the request: the one
 * with the lock waits, and tells the others. Browsers have no locks for plain HTTP from another machine, where
 * this never resolves.
 */
export function awaitEnding(headers: Record<string, string>): Promise<Ending> {
  return new Promise((resolve) => {
    // Behind a proxy, several schedulers have one origin.
    const url = new URL("end.json", location.href).href;
    const tabs = new BroadcastChannel(url);
    let hasEnded = false;
    const end = (ending: Ending) => {
      hasEnded = true;
      tabs.close();
      resolve(ending);
    };
    tabs.onmessage = ({ data }: MessageEvent<Ending>) => end(data);
    const wait = async () => {
      while (!hasEnded) {
        const ending = await request(url, headers);
        if (ending === undefined) await new Promise((wake) => setTimeout(wake, retryMs));
        else if (!hasEnded) {
          tabs.postMessage(ending);
          end(ending);
        }
      }
    };
    // A sandboxed frame is refused the lock.
    navigator.locks?.request(url, wait).catch(() => {});
  });
}

/** Undefined if the connection broke, which the other requests of the page report. */
async function request(url: string, headers: Record<string, string>): Promise<Ending | undefined> {
  try {
    const answer = await fetch(url, { headers });
    return answer.ok ? await answer.json() : undefined;
  } catch {
    return undefined;
  }
}
