// Looks whether anybody can make calls of several MPI processes. They wait for a team all the same, since
// one may still come; but whoever has forgotten to start any should not wait in silence.
import { isAcmeError } from "@acme/protocol";
import { schedulerInfo } from "../inspection.js";
import type { Session } from "../shell/session.js";

/** The largest number of ranks that was looked for. */
const looked = new WeakMap<Session, number>();

/** Asks once for each client, and again for larger teams. */
export async function lookForTeams(session: Session, ranks: number | undefined): Promise<void> {
  if (ranks === undefined || ranks <= (looked.get(session) ?? 0)) return;
  looked.set(session, ranks);
  try {
    const workers = Object.values((await schedulerInfo(session)).workers);
    const sizes = workers.map(({ resources }) =>
      Number((resources as Map<string, number>).get("MPI") ?? 0),
    );
    const largest = Math.max(0, ...sizes);
    if (workers.length === 0 || largest >= ranks) return;
    const there = largest === 0 ? "there is none" : `the largest has ${largest}`;
    session.warnOnce(
      "no-team",
      `calls on ${ranks} ranks wait for a team of as many MPI processes, and ${there}: start an MPICluster, ` +
        "and connect this client to it",
    );
  } catch (error) {
    // The calls themselves will tell what is wrong with the connection.
    if (!isAcmeError(error)) throw error;
  }
}
