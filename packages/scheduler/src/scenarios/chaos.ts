// Random peers for testing the scheduler's state machine. Workers finish, fail, die, steal, lose data and
// leave, while clients submit, release, cancel and disconnect. A seed makes failures reproducible.
import { taskKey } from "@acme/protocol";
import type { OutMessage } from "../core/index.js";
import { perform } from "./commands.js";
import { parseCommand } from "./script.js";
import { World } from "./world.js";

/** A simulated worker's assigned tasks, pending steal requests and results. */
interface SimulatedWorker {
  running: Set<string>;
  stealing: Set<string>;
  held: Set<string>;
}

export class Chaos {
  readonly world: World;
  readonly history: string[] = [];
  readonly workers = new Map<string, SimulatedWorker>();
  readonly clients = new Set<string>();
  readonly keys: string[] = [];
  #seed: number;
  #names = 0;

  constructor(seed: number) {
    this.#seed = seed;
    this.world = new World({ clientLingerMs: 1000, noWorkersTimeoutMs: 60_000, seed });
  }

  below(bound: number): number {
    this.#seed = (Math.imul(this.#seed, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((this.#seed / 2 ** 32) * bound);
  }

  pick<T>(items: Iterable<T>): T | undefined {
    const all = [...items];
    return all[this.below(all.length)];
  }

  send(line: string): void {
    this.history.push(line);
    perform(this.world, parseCommand(line));
  }

  /** Runs one scheduler step, and delivers its messages to the simulated workers. */
  step(): void {
    this.history.push("----");
    const { out } = this.world;
    const seen: [string, OutMessage][] = [];
    this.world.watch = () => {
      for (const [link, messages] of out.links) {
        const name = this.world.names.get(link) as string;
        for (const message of messages) seen.push([name, message]);
      }
    };
    this.world.settle();
    for (const [name, message] of seen) this.#receive(name, message);
  }

  #receive(name: string, message: OutMessage): void {
    const staff = this.workers.get(name);
    if (staff === undefined) return;
    switch (message.op) {
      case "compute-task":
        staff.running.add(String(message.key));
        break;
      case "free-keys":
        for (const key of message.keys) {
          staff.running.delete(String(key));
          staff.stealing.delete(String(key));
          staff.held.delete(String(key));
        }
        break;
      case "steal-request":
        staff.stealing.add(String(message.key));
        break;
      case "acquire-replicas":
        for (const key of message.who_has.keys()) staff.held.add(String(key));
        this.send(`add-keys ${name} ${[...message.who_has.keys()].join(" ")}`);
        break;
      case "close":
        this.lose(name);
        break;
      default:
    }
  }

  addWorker(): void {
    this.#names += 1;
    const name = `w${this.#names}`;
    const kind = this.below(4) === 0 ? " python" : "";
    const gpu = this.below(3) === 0 ? " resources=GPU:1" : "";
    this.workers.set(name, { running: new Set(), stealing: new Set(), held: new Set() });
    this.send(`worker ${name} threads=${1 + this.below(3)}${kind}${gpu}`);
  }

  lose(name: string): void {
    if (!this.workers.delete(name)) return;
    this.send(`lose ${name}`);
  }

  greet(): void {
    this.#names += 1;
    const name = `c${this.#names}`;
    this.clients.add(name);
    this.send(`client ${name}${this.below(3) === 0 ? " python" : ""}`);
  }

  submit(): void {
    const client = this.pick(this.clients);
    if (client === undefined) return;
    const isPython = this.world.state.clients.get(client as never)?.acme === 0;
    const words: string[] = [];
    const own: string[] = [];
    for (let i = this.below(6); i >= 0; i--) {
      this.#names += 1;
      const key = this.below(8) === 0 ? (this.pick(this.keys) ?? "k") : `k-${this.#names}`;
      if (own.includes(key)) continue;
      const needs = new Set<string>();
      for (let n = this.below(3); n > 0; n--) {
        const need = this.pick(this.below(3) === 0 ? this.keys : own);
        if (need !== undefined && need !== key) needs.add(need);
      }
      words.push(needs.size === 0 ? key : `${key}(${[...needs].join(",")})`);
      own.push(key);
    }
    this.keys.push(...own);
    const options = [`retries=${this.below(2)}`, `priority=${this.below(2)}`];
    if (this.below(3) === 0) options.push(`want=${own.at(-1)}`);
    if (this.below(5) === 0) options.push("resources=GPU:1");
    if (isPython) options.push("python");
    const parent = [...this.world.state.tasks.values()].find((one) => one.processing?.longRunning);
    if (parent !== undefined) options.push(`by=${parent.key}`);
    this.send(`graph ${client} ${words.join(" ")} ${options.join(" ")}`);
  }

  /** Makes a random worker report on a task or answer a steal request. */
  work(isKind: boolean): void {
    const name = this.pick(this.workers.keys());
    const staff = name === undefined ? undefined : this.workers.get(name);
    if (name === undefined || staff === undefined) return;
    const asked = this.pick(staff.stealing);
    if (asked !== undefined && this.below(2) === 0) {
      this.answer(name, staff, asked);
      return;
    }
    const key = this.pick(staff.running);
    if (key === undefined || this.#lacksInputs(key)) return;
    const dice = isKind ? 9 : this.below(30);
    if (dice === 0) this.send(`long-running ${name} ${key}`);
    else if (dice > 4 || dice === 4) staff.running.delete(key);
    if (dice === 1) this.send(`err ${name} ${key} run=7`);
    else if (dice === 4) this.send(`err ${name} ${key}`);
    else if (dice === 5) this.send(`err ${name} ${key} died`);
    else if (dice === 6) this.send(`reschedule ${name} ${key}`);
    else if (dice > 6) {
      staff.held.add(key);
      this.send(`finish ${name} ${key} took=${this.below(3) === 0 ? 1 : 0.001}`);
    }
  }

  /** Checks whether a task was sent ahead, so that its inputs are still being computed. */
  #lacksInputs(key: string): boolean {
    const { tasks, sentAhead } = this.world.state;
    const task = tasks.get(taskKey(key));
    return task !== undefined && sentAhead.has(task);
  }

  answer(name: string, staff: SimulatedWorker, key: string): void {
    staff.stealing.delete(key);
    const exists = staff.running.has(key);
    const state = exists ? (this.below(2) === 0 ? "ready" : "executing") : "nil";
    if (state === "ready") staff.running.delete(key);
    this.send(`steal-response ${name} ${key} ${state}`);
  }

  /** Injects a random fault or disruption. */
  injectFault(): void {
    const worker = this.pick(this.workers.keys());
    const client = this.pick(this.clients);
    const key = this.pick(this.keys) ?? "k";
    const kind = this.below(16);
    if (kind < 8) {
      if (worker !== undefined) this.#injectWorkerFault(worker, kind);
      return;
    }
    switch (kind) {
      case 8:
        if (client !== undefined) {
          this.clients.delete(client);
          this.send(this.below(2) === 0 ? `lose ${client}` : `close ${client}`);
        }
        break;
      case 9:
        if (client !== undefined) this.send(`cancel ${client} ${key} force=${this.flip()}`);
        break;
      case 10:
        this.send(`retry ${key}`);
        break;
      case 11:
        if (client !== undefined) this.send(`scatter ${client} d-${this.below(50)}`);
        break;
      case 12:
        this.send(`restrict ${key} ${this.flip() === "yes" ? "nobody" : (worker ?? "w1")}`);
        break;
      case 13:
        this.send(`time +${this.below(2000)}`);
        break;
      case 14:
        if (worker !== undefined) this.send(`add-keys ${worker} ${key}`);
        break;
      default:
        for (const id of this.world.state.transfers.keys()) {
          this.send(`transferred ${id} ${this.flip() === "yes" ? "ok" : "failed"}`);
        }
    }
  }

  #injectWorkerFault(worker: string, kind: number): void {
    if (kind < 2) this.lose(worker);
    else if (kind === 2) {
      if (this.workers.size > 1) this.send(`retire ${worker} close=yes`);
    } else if (kind === 3) this.send(`status ${worker} closing_gracefully`);
    else if (kind === 4) this.send(`status ${worker} paused`);
    else if (kind < 7) this.send(`status ${worker} running`);
    else this.#forgetOne(worker);
  }

  flip(): "yes" | "no" {
    return this.below(2) === 0 ? "yes" : "no";
  }

  #forgetOne(worker: string): void {
    const key = this.pick(this.workers.get(worker)?.held ?? []);
    if (key === undefined) return;
    this.workers.get(worker)?.held.delete(key);
    this.send(`release-data ${worker} ${key}`);
  }

  request(): void {
    const client = this.pick(this.clients);
    const key = this.pick(this.keys);
    if (client === undefined || key === undefined) return;
    this.send(`${this.below(2) === 0 ? "release" : "desire"} ${client} ${key}`);
  }
}
