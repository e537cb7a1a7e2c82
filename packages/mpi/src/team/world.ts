// Splits the processes of one launcher (MPI's "world") into teams, which are groups that run calls together. A
// process in a team calls `joinWorld`. MPI is initialized and finalized collectively, so even a process that
// belongs to no team must take part: it creates a `NonMember`.
import type { Worker } from "node:worker_threads";
import type { Security } from "@acme/comm";
import type { Serialized } from "@acme/protocol";
import { decodeError } from "@acme/serialize";
import { type Launcher, prefersOpenMpi } from "../launcher.js";
import { mpiLimits } from "../limits.js";
import { FirstMember } from "./lead.js";
import { die, Member, startMpiThread } from "./member.js";
import { type FromThread, SharedWaitState, type ToThread } from "./thread-messages.js";

export interface WorldMember {
  readonly launcher: Launcher;
  /** The index of this process's team, starting at 0. */
  readonly team: number;
  /** Number of members per team. */
  readonly ranks: number;
  readonly isFirst: boolean;
  readonly scheduler: string;
  readonly security: Security | undefined;
  /** The host to listen on. If null, the address that routes to the scheduler is used. */
  readonly host: string | null;
  /** Called if MPI fails to start or the team must shut down. */
  readonly onFailed: (message: string) => void;
}

const launcherCommands = { openmpi: "mpirun", pmi: "mpiexec", slurm: "srun" } as const;

/** Makes this process a member of a team. The process exits when the scheduler closes the team's worker. */
export async function joinWorld(member: WorldMember): Promise<void> {
  const { launcher, team, ranks, scheduler, security, host, onFailed } = member;
  const name = `team-${team}`;
  // Read this before the first member removes the launcher's variables.
  const launcherData = toThreadData(launcher);
  const firstMember = member.isFirst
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
          launcher: launcherCommands[launcher.kind],
        },
        onReady: () => {},
        onBroken: (reason, thrown) =>
          onFailed(thrown ? `${reason}\n${decodeStack(thrown)}` : reason),
      })
    : null;
  const data = {
    ...launcherData,
    team,
    address: firstMember?.address ?? null,
    cluster: { address: scheduler, security },
  };
  new Member({ data, security, onFailed });
}

/** A process that takes part in MPI's collective setup and shutdown, but belongs to no team. */
export class NonMember {
  readonly #thread: Worker;
  readonly #finalized: Promise<void>;

  /** @param onFailed - called if MPI fails to start in this process */
  constructor(launcher: Launcher, onFailed: (message: string) => void) {
    const waiting = new SharedWaitState().memory;
    const emptyContext = { team: null, address: null, cluster: { address: "" } };
    this.#thread = startMpiThread({ ...toThreadData(launcher), ...emptyContext, waiting });
    this.#finalized = new Promise((resolve) => {
      this.#thread.on("message", (message: FromThread) => {
        if (message.type === "failed") onFailed(message.message);
        else if (message.type === "left") void this.#thread.terminate();
      });
      this.#thread.once("exit", () => resolve());
    });
    this.#thread.unref();
  }

  /** Finalizes MPI. Resolves once all other processes have done so too, or after a timeout. */
  async finalize(): Promise<void> {
    this.#thread.postMessage({ type: "leave" } satisfies ToThread);
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = setTimeout(resolve, mpiLimits.endMs);
    });
    await Promise.race([this.#finalized, timeout]);
    clearTimeout(timer);
  }
}

export { die };

const decodeStack = ({ frames }: Serialized) => decodeError(frames).stack;

const toThreadData = (launcher: Launcher) => ({
  isOpenMpi: prefersOpenMpi(launcher),
  library: undefined,
  size: launcher.size,
});
