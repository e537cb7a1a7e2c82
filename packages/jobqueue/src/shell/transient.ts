// Which failures of a command may pass by themselves, as the controller was busy or away, and which ask
// for fewer jobs. Knows texts only.

const passing = [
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

// Of these even another try will not help, though they begin like one of those above.
const lasting = [/invalid job id/i];

export const isTransient = (stderr: string): boolean =>
  passing.some((text) => text.test(stderr)) && !lasting.some((text) => text.test(stderr));

const tooMany = [
  // SLURM: a user's, an account's or a partition's jobs; elements of an array.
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

// SLURM speaks of the job submit limit also when it is one on the size or time of a job, which it names first.
const otherLimit = /\b(?:QOS|Assoc)(?:Max|Min)(?!Submit|Jobs)\w+/;

/** True if the same request may do with fewer jobs, now or always. */
export const isTooMany = (stderr: string): boolean =>
  tooMany.some((text) => text.test(stderr)) && !otherLimit.test(stderr);
