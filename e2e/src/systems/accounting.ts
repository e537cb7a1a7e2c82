// The test cluster with SLURM's accounting, as its administrator and an ordinary user see it.
// Which accounts and limits exist is up to the tests.
import { execa } from "execa";
import { vi } from "vitest";
import type { SkippableContext } from "../skip-with-reason.js";
import { type SlurmFarm, slurmFarm } from "../slurm/farm.js";
import type { LoginShell } from "../slurm/login-shell.js";
import { addUser } from "./user.js";

export interface AccountLimits {
  /** Settings of a quality of service that only this account has, such as `MaxJobsPerUser=1`. */
  readonly qos?: readonly string[];
  /** Settings of the user's association with the account, such as `MaxJobs=2`. */
  readonly association?: readonly string[];
}

export class AccountingSite {
  readonly farm: SlurmFarm;
  readonly user: string;
  /** The database loses accounts that are added at the same moment. */
  #adding: Promise<unknown> = Promise.resolve();

  private constructor(farm: SlurmFarm, user: string) {
    this.farm = farm;
    this.user = user;
  }

  /** Starts the cluster if it is not up, with nodes that pretend to have room for many sleeping jobs. */
  static async start(context: SkippableContext, user: string): Promise<AccountingSite> {
    const settings = { ACCOUNTS: "1", NODES: "6", CPUS: "32", MEMORY_MB: "64000" };
    for (const [name, value] of Object.entries(settings)) vi.stubEnv(`ACME_FARM_${name}`, value);
    const farm = await slurmFarm(context);
    await addUser(user);
    const site = new AccountingSite(farm, user);
    await farm.run("install", ["--directory", `--owner=${user}`, site.#home]);
    return site;
  }

  get #home(): string {
    return `${this.farm.shared}/${this.user}`;
  }

  readonly shell: LoginShell = (script) => {
    const env = { ...this.farm.env, ACME_HOME: `${this.#home}/.acme` };
    const options = { cwd: this.#home, env, reject: false, stdin: "ignore" } as const;
    return execa("runuser", ["-u", this.user, "--", "bash", "-c", script], options);
  };

  /** Gives the user an account with a quality of service of the same name. The first is the user's default. */
  addAccount(name: string, limits: AccountLimits): Promise<void> {
    const added = this.#adding.then(() => this.#add(name, limits));
    this.#adding = added.catch(() => {});
    return added;
  }

  async #add(name: string, { qos = [], association = [] }: AccountLimits): Promise<void> {
    const add = (...words: string[]) => this.farm.run("sacctmgr", ["--immediate", "add", ...words]);
    await add("qos", name, ...qos);
    await add("account", name);
    await add(
      "user",
      this.user,
      `Account=${name}`,
      `QOS=${name}`,
      `DefaultQOS=${name}`,
      ...association,
    );
  }

  /** The user's jobs of an account in these states, with the elements of arrays one by one. */
  async jobs(account: string, states = "PENDING,RUNNING,SUSPENDED,COMPLETING"): Promise<string[]> {
    const which = [`--account=${account}`, `--states=${states}`];
    const listed = await this.farm.run("squeue", [
      "--noheader",
      "--array",
      "--format=%i",
      ...which,
    ]);
    return listed.split("\n").filter((line) => line !== "");
  }

  /** Each run of a job that the account was charged for, also those that were requeued. */
  async charges(account: string): Promise<{ state: string; coreSeconds: number }[]> {
    const which = ["--allusers", `--accounts=${account}`, "--starttime=now-1day"];
    const form = ["--allocations", "--duplicates", "--noheader", "--parsable2"];
    const listed = await this.farm.run("sacct", [...which, ...form, "--format=State,CPUTimeRAW"]);
    return [...listed.matchAll(/^([A-Z_]+).*\|(\d+)$/gm)].map(([, state = "", seconds]) => {
      return { state, coreSeconds: Number(seconds) };
    });
  }
}
