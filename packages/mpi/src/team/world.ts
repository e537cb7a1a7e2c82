// Several teams that one launcher has started, and processes that are of none. MPI starts and ends for all of
// them together, so that each has to join, also who only watches.
import type { Worker } from "node:worker_threads";
import type { Security } from "@acme/comm";
import type { Serialized } from "@acme/protocol";
import { decodeError } from "@acme/serialize";
import { type Launcher, prefersOpenMpi } from "../launcher.js";
import { mpiLimits } from "../limits.js";
import { FirstMember } from "./lead.js";
import { die, Member, startMpiThread } from "./member.js";
import { type FromThread, type ToThread, WaitingCell } from "./thread-messages.js";

export interface WorldMember {
  readonly launcher: Launcher;
  /** Which team this process is of, from 0 on. */
  readonly team: number;
  /** Members of each team. */
  readonly ranks: number;
  readonly isFirst: boolean;
  readonly scheduler: string;
  readonly security: Security | undefined;
  /** Address or name of this machine's network. */
  readonly host: string | null;
  /** MPI does not start, or the team is to be ended. */
  readonly onFailed: (message: string) => void;
}

const startedBy = { openmpi: "mpirun", pmi: "mpiexec", slurm: "srun" } as const;

/** Makes this process a member of a team, until the scheduler closes its worker; it does not go on. */
export async function joinWorld(member: WorldMember): Promise<void> {
  const { launcher, team, ranks, scheduler, security, host, onFailed } = member;
  const name = `team-${team}`;
  // Before the first member removes the launcher's variables.
  const ofLauncher = dataOf(launcher);
  const first = member.isFirst
    ? await FirstMember.start({
        size: ranks,
        scheduler,
        security,
        options: {
          name,
          host,
          memoryLimitBytes: null,
          localDirectory: null,
          logLevel: "error",
          launcher: startedBy[launcher.kind],
        },
        onReady: () => {},
        onBroken: (reason, thrown) => onFailed(thrown ? `${reason}\n${stackOf(thrown)}` : reason),
      })
    : null;
  const data = {
    ...ofLauncher,
    team,
    address: first?.address ?? null,
    cluster: { address: scheduler, security },
  };
  new Member({ data, security, onFailed });
}

/** Joins in what MPI does with all processes, and no team. */
export class NonMember {
  readonly #thread: Worker;
  readonly #left: Promise<void>;

  /** @param onFailed - MPI does not start here */
  constructor(launcher: Launcher, onFailed: (message: string) => void) {
    const waiting = new WaitingCell().memory;
    const nothing = { team: null, address: null, cluster: { address: "" } };
    this.#thread = startMpiThread({ ...dataOf(launcher), ...nothing, waiting });
    this.#left = new Promise((resolve) => {
      this.#thread.on("message", (message: FromThread) => {
        if (message.type === "failed") onFailed(message.message);
        else if (message.type === "left") void this.#thread.terminate();
      });
      this.#thread.once("exit", () => resolve());
    });
    this.#thread.unref();
  }

  /** Returns when all members of all teams leave too, or do not. */
  async leave(): Promise<void> {
    this.#thread.postMessage({ type: "leave" } satisfies ToThread);
    let timer: NodeJS.Timeout | undefined;
    const late = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, mpiLimits.endMs);
    });
    await Promise.race([this.#left, late]);
    clearTimeout(timer);
  }
}

export { die };

const stackOf = ({ frames }: Serialized) => decodeError(frames).stack;

const dataOf = (launcher: Launcher) => ({
  isOpenMpi: prefersOpenMpi(launcher),
  library: undefined,
  size: launcher.size,
});
