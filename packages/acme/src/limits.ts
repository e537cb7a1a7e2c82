// The size limits, intervals and timeouts of the `acme` command.
const KiB = 2 ** 10;

export const commandLimits = Object.freeze({
  /** The maximum length of a range or list, and size of a list file. Both are held in memory. */
  listValues: 10_000_000,
  listBytes: 256 * 2 ** 20,
  /** The maximum nesting depth of JSON inputs. */
  jsonDepth: 1_000,
  /** The maximum depth for Python. Its messages allow 512 levels, and each object uses two. */
  pythonJsonDepth: 250,
  /** The maximum number of combinations for `--grid`, which are held in memory. */
  gridCalls: 1_000_000,
  /** The width of the rows in the summary of a run, if it is not printed to a terminal. */
  summaryColumns: 120,
  /** How many failed calls and damaged files are listed. */
  maxListedFailures: 5,
  maxListedProblems: 20,
  /** How many values of an input are listed, and how many characters of each. */
  maxListedInputs: 8,
  inputChars: 60,
  /** The minimum width of a text column in a narrow terminal. */
  narrowColumnChars: 14,
  /** How many characters of an error's first line are shown. */
  errorChars: 200,
  /** The timeout for checking that a scheduler is running. */
  aliveTimeoutMs: 5_000,
  /** The timeout for fetching a scheduler's status over HTTP. */
  statusTimeoutMs: 5_000,
  /** How many functions `acme status` lists. */
  maxListedFunctions: 10,
  /** The maximum number of rows in each table of `acme top`. */
  topRows: 50,
  /**
   * The other limits of `acme top`: failed calls listed per kind of error, the minimum width of their
   * inputs, the refresh interval, and how long to wait for an unreachable cluster.
   */
  topFailedCalls: 3,
  topInputChars: 20,
  topMs: 1_000,
  topUnreachableMs: 60_000,
  /** How often `acme serve` reports a map's progress, and checks that its parent process is alive. */
  servedProgressMs: 200,
  parentMs: 1_000,
  /** How often `acme serve` polls a run, and the largest fraction of its time that polling may take. */
  servePollMs: 2_000,
  servePollShare: 0.1,
  /**
   * The maximum number of pickle bytes in one output line of `acme serve`, and the size in bytes at which a
   * batch of values is full.
   */
  servedPieceBytes: 768 * KiB,
  servedValuesBytes: 16 * 2 ** 20,
  /** The maximum size of a remote cluster directory that is read through ssh. */
  remoteBytes: 512 * KiB,
  /** How many ports to try for a tunnel, since another program may take a free port before ssh does. */
  portTries: 5,
  /** How long ssh has to exit before it is killed. */
  sshCloseMs: 2_000,
  /** The interval of ssh's keep-alive messages. It disconnects after three go unanswered. */
  sshAliveS: 15,
  /** The age after which an ssh control folder without a socket counts as abandoned. */
  sshFolderAgeMs: 60_000,
});

export const sbatchLimits = Object.freeze({
  /** The largest script whose text can be searched for the files that it names. */
  scriptBytes: 2 * 2 ** 20,
  /** How much of the script's name and arguments goes into the name of its run folder. */
  nameChars: 60,
  /** For how many indices a dry run looks for a file, before it leaves out a word that contains the index. */
  indicesTriedForPath: 100,
  /** How many reasons for outdated results a message gives. */
  maxListedReasons: 3,
  /** Timeout for the commands of SLURM that concern the small jobs: that of `--parsable`, and those for mail. */
  commandMs: 120_000,
  /** The memory and time of those jobs. */
  smallJobMib: 300,
  smallJobMinutes: 5,
  /** How long their trial may wait for a pending reason (`batch_sched_delay` is 3 s), and how often it looks. */
  trialMs: 5_000,
  trialPollMs: 500,
  /** How long the job of `--parsable` is held back if the submitting command is killed. */
  outcomeJobHoldMinutes: 30,
  /** How long it waits for a run that has no job, before it requeues itself, and how often it looks. */
  outcomeWaitMs: 30_000,
  outcomePollMs: 2_000,
});
