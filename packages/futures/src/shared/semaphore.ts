// The client side of `Semaphore` and `Lock`: acquires, refreshes and releases leases. The scheduler grants
// them, and expires those of clients that have disappeared.
import { randomUUID } from "node:crypto";
import { checkOptions, wrongArgument } from "@acme/protocol";
import { timerMsMax } from "@acme/runtime";
import type { Client } from "../client.js";
import { type ClientOption, clientFromArgument, splitClientOptions } from "../current-client.js";
import { FutureUseError, WaitTimeoutError } from "../errors.js";
import type { AllOptions } from "../known-options.js";
import { clientLimits } from "../limits.js";
import type { WaitOptions } from "../shell/limited.js";
import { falseOnTimeout, Shared } from "./shared-values.js";

/** Options of a {@link Semaphore}. */
export interface SemaphoreOptions {
  /** Maximum number of concurrent leases; default 1. All users of the name must agree on it. */
  readonly leases?: number | undefined;
  /** Milliseconds without a heartbeat from its client after which a lease expires; default 30,000. */
  readonly leaseTimeoutMs?: number | undefined;
}

const semaphoreOptionNames = Object.keys({
  leases: true,
  leaseTimeoutMs: true,
} satisfies AllOptions<SemaphoreOptions>);

/**
 * A distributed semaphore, shared by name with all clients and with Python's `distributed.Semaphore`. Leases are
 * renewed while their client is alive, and expire otherwise.
 *
 * @example
 * ```ts
 * const database = new Semaphore("database", client, { leases: 2 });
 * await database.use(async () => "two of these run at once");
 * ```
 */
export class Semaphore extends Shared {
  readonly #leases: string[] = [];
  readonly #maxLeases: number;
  readonly #leaseTimeoutMs: number;
  #timer: NodeJS.Timeout | undefined;

  /**
   * Opens the object called `name` (default: a new name) on `client` (default: the current client).
   *
   * @throws NoClusterError if there is no client
   */
  constructor(
    name?: string,
    client?: Client | (ClientOption & SemaphoreOptions),
    options: SemaphoreOptions = {},
  ) {
    const parsed = splitClientOptions(client, options);
    super("Semaphore", name, parsed.client);
    checkOptions(semaphoreOptionNames, parsed.options);
    const { leases = 1, leaseTimeoutMs = clientLimits.leaseTimeoutMs } = parsed.options;
    if (!Number.isSafeInteger(leases) || leases < 1) {
      throw wrongArgument("leases of a Semaphore", leases, "a whole number of at least 1");
    }
    if (!(leaseTimeoutMs > 0)) {
      throw wrongArgument("leaseTimeoutMs of a Semaphore", leaseTimeoutMs, "milliseconds");
    }
    this.#maxLeases = leases;
    this.#leaseTimeoutMs = leaseTimeoutMs;
  }

  protected override settings(): readonly unknown[] {
    const options = { leases: this.#maxLeases, leaseTimeoutMs: this.#leaseTimeoutMs };
    return [this.name, undefined, options];
  }

  /**
   * Waits for a lease, and returns false on timeout.
   *
   * @throws RpcError if the name is known with another number of leases, the signal's reason
   */
  async acquire(options: WaitOptions = {}): Promise<boolean> {
    const lease_timeout = this.#leaseTimeoutMs / 1000;
    const registration = { op: "semaphore_register", max_leases: this.#maxLeases, lease_timeout };
    const lease_id = randomUUID().replaceAll("-", "");
    const acquired = await this.ask(
      { op: "semaphore_acquire", lease_id },
      options,
      registration,
    ).catch(falseOnTimeout);
    if (options.signal?.aborted) {
      // The lease may have been granted before the abort reached the scheduler.
      if (acquired === true) await this.ask({ op: "semaphore_release", lease_id });
      throw options.signal.reason;
    }
    if (acquired !== true) return false;
    this.#leases.push(lease_id);
    const refreshMs = Math.min(this.#leaseTimeoutMs / 5, timerMsMax);
    this.#timer ??= setInterval(() => void this.#refreshLeases(), refreshMs);
    this.#timer.unref();
    return true;
  }

  /** Releases the oldest lease held by this object. @throws FutureUseError if it has none */
  async release(): Promise<void> {
    const lease_id = this.#leases.shift();
    if (lease_id === undefined) {
      throw new FutureUseError(`${this.name} was released more often than it was acquired`);
    }
    if (this.#leases.length === 0) this.#stopRefreshing();
    await this.ask({ op: "semaphore_release", lease_id });
  }

  /** Runs a function while holding a lease. @throws WaitTimeoutError, and what `work` throws */
  async use<R>(work: () => R | Promise<R>, options: WaitOptions = {}): Promise<R> {
    if (!(await this.acquire(options)))
      throw new WaitTimeoutError(`acquiring ${this.name}`, options.timeoutMs as number);
    try {
      return await work();
    } finally {
      await this.release();
    }
  }

  /** Returns the number of leases held by all clients. */
  async value(): Promise<number> {
    return Number(await this.ask({ op: "semaphore_value" }));
  }

  /** Deletes the semaphore for all clients, which invalidates its leases. */
  async close(): Promise<void> {
    this.#leases.length = 0;
    this.forget();
    this.#stopRefreshing();
    await this.ask({ op: "semaphore_close" });
  }

  #stopRefreshing(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  async #refreshLeases(): Promise<void> {
    const lease_ids = [...this.#leases];
    try {
      await this.ask({ op: "semaphore_refresh_leases", lease_ids });
    } catch {
      // The next refresh may succeed. If none does, the leases should expire.
      if (!(await this.connected()).isOpen) this.#stopRefreshing();
    }
  }
}

/**
 * A distributed lock, shared by name with all clients and with Python's `distributed.Lock`.
 *
 * @example
 * ```ts
 * const lock = new Lock("report.csv", client);
 * await lock.use(async () => "nobody else writes now");
 * ```
 */
export class Lock extends Semaphore {
  /**
   * Opens the object called `name` (default: a new name) on `client` (default: the current client).
   *
   * @throws NoClusterError if there is no client
   */
  constructor(name?: string, client?: Client | ClientOption) {
    super(name, clientFromArgument(client, "a Lock", 'new Lock("name", client)'));
  }

  /** Returns whether any client holds the lock. */
  async locked(): Promise<boolean> {
    return (await this.value()) > 0;
  }
}
