// Chooses an address of this machine for the scheduler that the compute nodes can reach. If necessary, asks
// the batch system for the nodes' addresses.
import { networkInterfaces } from "node:os";
import { interfaceAddress, outwardAddress } from "@acme/comm";
import type { BatchDriver } from "./drivers/driver.js";
import type { CommandRunner } from "./shell/commands.js";

export interface SchedulerHostOptions {
  /** Name or address of this machine, as nodes know it. */
  readonly host?: string | undefined;
  /** Network interface, such as `"ib0"`. */
  readonly schedulerInterface?: string | undefined;
  /** The workers' interface, which is used if this machine has it too. */
  readonly interface?: string | undefined;
}

/** @throws InterfaceError */
export async function schedulerHost(
  { host, schedulerInterface, interface: workerInterface = "" }: SchedulerHostOptions,
  driver: BatchDriver,
  commands: CommandRunner,
): Promise<string> {
  if (host !== undefined) return host;
  if (schedulerInterface !== undefined) return interfaceAddress(schedulerInterface);
  if (networkInterfaces()[workerInterface] !== undefined) return interfaceAddress(workerInterface);
  return outwardAddress(await nodeAddresses(driver, commands));
}

/** A few node addresses are enough, since the nodes share a network. */
const maxProbedNodes = 3;

async function nodeAddresses(driver: BatchDriver, commands: CommandRunner): Promise<string[]> {
  if (driver.nodeAddresses === undefined) return [];
  // Ignore errors. The first submission reports a missing batch system with a better message.
  const stdout = await commands.run(driver.nodeAddresses).catch(() => "");
  const lines = stdout.split("\n").map((line) => line.trim());
  return [...new Set(lines.filter((line) => line !== ""))].slice(0, maxProbedNodes);
}
