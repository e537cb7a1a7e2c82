// Warns when calls need more MPI ranks than any team (a worker's group of MPI processes) has. The calls
// keep waiting, since a larger team may still join.
import { isAcmeError } from "@acme/protocol";
import { schedulerInfo } from "../inspection.js";
import type { Session } from "../shell/session.js";

/** The largest number of ranks checked so far, per client. */
const checkedRanks = new WeakMap<Session, number>();

/** Checks that a large enough team exists. A client checks again only if its calls need more ranks than before. */
export async function checkTeams(session: Session, ranks: number | undefined): Promise<void> {
  if (ranks === undefined || ranks <= (checkedRanks.get(session) ?? 0)) return;
  checkedRanks.set(session, ranks);
  try {
    const workers = Object.values((await schedulerInfo(session)).workers);
    const sizes = workers.map(({ resources }) =>
      Number((resources as Map<string, number>).get("MPI") ?? 0),
    );
    const largest = Math.max(0, ...sizes);
    if (workers.length === 0 || largest >= ranks) return;
    const availableText = largest === 0 ? "there is none" : `the largest has ${largest}`;
    session.warnOnce(
      "no-team",
      `calls on ${ranks} ranks wait for a team of as many MPI processes, and ${availableText}: start an MPICluster, ` +
        "and connect this client to it",
    );
  } catch (error) {
    // Ignore connection errors, which the calls themselves will report.
    if (!isAcmeError(error)) throw error;
  }
}
