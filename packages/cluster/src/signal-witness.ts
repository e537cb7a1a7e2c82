// Workers distrust the results of programs that may have received a signal to the whole job, as batch systems send
// them. Workers in the user's process must not install signal handlers, and must not react to the user's Ctrl-C. So
// an idle shell in a session of its own stands in for them: it dies of any such signal.
import { type ChildProcess, spawn } from "node:child_process";

export class SignalWitness {
  readonly #onSignal: (name: string) => void;
  #shell: ChildProcess;
  #isClosed = false;

  constructor(onSignal: (name: string) => void) {
    this.#onSignal = onSignal;
    this.#shell = this.#start();
  }

  close(): void {
    this.#isClosed = true;
    this.#shell.stdin?.destroy();
  }

  #start(): ChildProcess {
    // The shell exits when its input closes, however this process ends.
    const shell = spawn("/bin/sh", ["-c", "read line", "acme-signal-witness"], {
      env: {},
      detached: true,
      cwd: "/",
      stdio: ["pipe", "ignore", "ignore"],
    });
    // Without it, the calls still run.
    shell.on("error", () => {});
    shell.on("exit", (_code, signal) => {
      if (signal === null || this.#isClosed) return;
      this.#onSignal(signal);
      this.#shell = this.#start();
    });
    shell.unref();
    return shell;
  }
}
