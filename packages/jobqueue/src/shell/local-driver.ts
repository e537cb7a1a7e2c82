// Which of several systems with the same commands this machine has, and what its site adds to them.
// Must not know what tells them apart.
import { withAccountAdvice } from "../drivers/account-advice.js";
import type { BatchDriver, SiteArguments } from "../drivers/driver.js";
import { withOwnLogs } from "../drivers/own-logs.js";
import { CommandError } from "../errors.js";
import type { Commands } from "./commands.js";

/** The driver itself where there is no choice, or no such command: then submitting will say so. */
export async function localDriver(driver: BatchDriver, commands: Commands): Promise<BatchDriver> {
  if (driver.dialects === undefined) return driver;
  const { question, choose } = driver.dialects;
  try {
    return choose(await commands.run(question), "");
  } catch (error) {
    if (!(error instanceof CommandError)) throw error;
    return error.isMissing ? driver : choose("", error.stderr);
  }
}

export const siteDriver = (driver: BatchDriver, site: SiteArguments): BatchDriver =>
  withAccountAdvice(withOwnLogs(driver.forSite?.(site) ?? driver, site.logDirectory ?? null));
