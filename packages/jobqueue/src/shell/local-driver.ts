// Adapts a batch system's driver to this machine, in two steps. `localDriver` selects the variant ("dialect") of
// the batch system that is installed here, and `siteDriver` then applies the site's options.
import { withAccountAdvice } from "../drivers/account-advice.js";
import type { BatchDriver, SiteArguments } from "../drivers/driver.js";
import { withJobOpenedLogs } from "../drivers/own-logs.js";
import { CommandError } from "../errors.js";
import type { Commands } from "./commands.js";

/** Detects the installed dialect. If the command is missing, returns `driver` and lets submission report that. */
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
  withAccountAdvice(withJobOpenedLogs(driver.forSite?.(site) ?? driver, site.logDirectory ?? null));
