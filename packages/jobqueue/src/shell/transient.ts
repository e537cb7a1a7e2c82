// Classifies the error messages of batch system commands: temporary failures, where the controller is busy
// or unreachable, and rejections of too many jobs.

const transientPatterns = [
  /socket timed out/i,
  /resource temporarily unavailable/i,
  /slurm_load_jobs error/i,
  /unable to contact slurm controller/i,
  /connection (refused|timed out|reset)/i,
  /transport endpoint is not connected/i,
  /zero bytes were transmitted/i,
  /error getting response from slurmctld/i,
  // PBS, Grid Engine.
  /cannot connect to (specified )?server/i,
  /unable to (contact|send message to) qmaster/i,
  // HTCondor.
  /can't find address (of|for) (local )?schedd/i,
  /failed to (connect to|fetch ads from)/i,
  // OAR.
  /(cannot|could not) connect to (executor|the socket)/i,
];

// Permanent errors that would otherwise match a pattern above.
const permanentPatterns = [/invalid job id/i];

export const isTransient = (stderr: string): boolean =>
  transientPatterns.some((text) => text.test(stderr)) &&
  !permanentPatterns.some((text) => text.test(stderr));

const tooManyPatterns = [
  // SLURM's limits on jobs per user, account or partition, and on array size.
  /(max|grp)submitjobs?\w*limit/i,
  /job submit limit/i,
  /invalid job array specification/i,
  // PBS.
  /would exceed .*\b(limit|max)/i,
  /maximum number of jobs/i,
  /array job exceeds/i,
  // Moab, at sites without arrays.
  /job arrays? .*(disabled|not (enabled|allowed|supported))/i,
  // Grid Engine.
  /only \d+ jobs are allowed per (user|cluster)/i,
  /job with more than \d+ tasks/i,
];

// Matches a limit on size or time. SLURM's message then also says "job submit limit", but fewer jobs would
// not help.
const sizeLimitPattern = /\b(?:QOS|Assoc)(?:Max|Min)(?!Submit|Jobs)\w+/;

/** Returns whether the same request might succeed with fewer jobs. */
export const isTooMany = (stderr: string): boolean =>
  tooManyPatterns.some((text) => text.test(stderr)) && !sizeLimitPattern.test(stderr);
