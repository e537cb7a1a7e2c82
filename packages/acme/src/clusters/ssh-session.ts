// A single ssh connection that reads a remote cluster directory and forwards ports, so that the user enters
// a password only once. ssh exits when its stdin closes, so it cannot outlive this process. No secret
// appears on a command line.

import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, rmdirSync, rmSync, statSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { urlHost } from "@acme/comm";
import { UsageError } from "@acme/protocol";
import { execa } from "execa";
import { TunnelError } from "../errors.js";
import { commandLimits } from "../limits.js";
import {
  buildDumpScript,
  hasEndMarker,
  parseRemoteCluster,
  type RemoteCluster,
} from "./remote-cluster.js";

const folderPrefix = "acme-ssh-";

/** Removes the empty control folders left by killed acme processes. ssh removes its own socket on exit. */
function removeStaleFolders(): void {
  const cutoffMs = Date.now() - commandLimits.sshFolderAgeMs;
  for (const name of readdirSync(tmpdir())) {
    if (!name.startsWith(folderPrefix)) continue;
    const folder = join(tmpdir(), name);
    try {
      // A folder in use contains a socket, so `rmdir` fails on it.
      if (statSync(folder).mtimeMs < cutoffMs) rmdirSync(folder);
    } catch {
      // The folder is in use or belongs to another user.
    }
  }
}

export interface SshOptions {
  /** `user@login`, or a host of the ssh configuration. */
  readonly target: string;
  /** An ssh configuration file to use instead of the user's. */
  readonly configFile?: string | undefined;
  /** Kills ssh when aborted. */
  readonly signal?: AbortSignal | undefined;
}

const startSsh = (sshArgs: readonly string[]) =>
  execa("ssh", sshArgs, { stderr: "inherit", buffer: false, reject: false });

export class SshSession {
  /** Resolves when ssh has ended, with its exit code. */
  readonly ended: Promise<number | null>;
  readonly #options: SshOptions;
  /** The folder of the control socket, through which port forwards are added. */
  readonly #folder: string;
  readonly #process: ReturnType<typeof startSsh>;

  /** @throws UsageError */
  constructor(options: SshOptions) {
    if (!/^[^-\s][^\s]*$/.test(options.target)) {
      throw new UsageError(`${JSON.stringify(options.target)} is not a valid user@host for ssh`);
    }
    this.#options = options;
    removeStaleFolders();
    this.#folder = mkdtempSync(join(tmpdir(), folderPrefix));
    const keepAliveArgs = ["-o", `ServerAliveInterval=${commandLimits.sshAliveS}`];
    const masterArgs = ["-M", "-T", ...keepAliveArgs, "-o", "ControlPersist=no"];
    // The remote shell reads its script from stdin.
    const sshArgs = [...this.#commonArgs(), ...masterArgs, "--", options.target, "sh", "-s"];
    this.#process = startSsh(sshArgs);
    if (options.signal?.aborted) this.#process.kill();
    options.signal?.addEventListener("abort", () => this.#process.kill());
    this.ended = this.#process.then(({ exitCode = null }) => {
      rmSync(this.#folder, { recursive: true, force: true });
      return exitCode;
    });
  }

  /** @throws TunnelError */
  async readCluster(name: string): Promise<RemoteCluster> {
    const marker = `acme-${randomBytes(12).toString("hex")}`;
    this.#process.stdin.write(buildDumpScript(name, marker));
    let text = "";
    // Leave the stream open, because the connection is still needed for forwarding.
    for await (const chunk of this.#process.stdout.iterator({ destroyOnReturn: false })) {
      text += String(chunk);
      if (hasEndMarker(text, marker)) return parseRemoteCluster(text, marker, name);
      if (text.length > commandLimits.remoteBytes) break;
    }
    if (text.length > commandLimits.remoteBytes) {
      throw new TunnelError(
        `${this.#options.target} sent too much data: that is not a cluster directory.`,
      );
    }
    const { originalMessage, exitCode = null } = await this.#process;
    const reason = originalMessage || `it ended with code ${exitCode}`;
    throw new TunnelError(`ssh to ${this.#options.target} failed: ${reason}.`);
  }

  /**
   * Forwards a local loopback port to `host:port`, as seen from the remote machine.
   *
   * @returns the local port, which equals `port` if that is free
   * @throws TunnelError
   */
  async forward(host: string, port: number): Promise<number> {
    const remote = `${urlHost(host)}:${port}`;
    let reason = "";
    for (let attempt = 0; attempt < commandLimits.portTries; attempt++) {
      const localPort = await findFreePort(attempt === 0 ? port : 0);
      const args = ["-O", "forward", "-L", `127.0.0.1:${localPort}:${remote}`];
      const sshArgs = [...this.#commonArgs(), ...args, "--", this.#options.target];
      const { failed, stderr, shortMessage } = await execa("ssh", sshArgs, { reject: false });
      if (!failed) return localPort;
      reason = stderr.trim() || String(shortMessage);
    }
    throw new TunnelError(`ssh cannot forward a port to ${remote}: ${reason}`);
  }

  async close(): Promise<void> {
    this.#process.stdin.end();
    const timer = setTimeout(() => this.#process.kill(), commandLimits.sshCloseMs);
    await this.ended;
    clearTimeout(timer);
  }

  #commonArgs(): string[] {
    const { configFile } = this.#options;
    const control = ["-S", join(this.#folder, "control")];
    return configFile === undefined ? control : ["-F", configFile, ...control];
  }
}

/** Returns the given port if it is free. Otherwise, or for 0, returns any free port. */
function findFreePort(preferredPort: number): Promise<number> {
  return new Promise((resolve) => {
    const server = createServer();
    server.on("error", () => resolve(findFreePort(0)));
    server.listen(preferredPort, "127.0.0.1", () => {
      const { port } = server.address() as { port: number };
      server.close(() => resolve(port));
    });
  });
}
