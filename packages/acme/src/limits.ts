// Every bound of the command by name.
// Bounds of connections belong to the package that makes them.
const KiB = 2 ** 10;

export const commandLimits = Object.freeze({
  /** Values of one range or list, and bytes of a file with a list: they are held in memory. */
  listValues: 10_000_000,
  listBytes: 256 * 2 ** 20,
  /** Levels of lists and objects in JSON inputs. */
  jsonDepth: 1_000,
  /** The same for Python, whose messages have 512 levels, of which an object takes two. */
  pythonJsonDepth: 250,
  /** Calls that combinations of inputs may make: they are held in memory too. */
  gridCalls: 1_000_000,
  /** Failed calls, and files that are not whole, that are listed. */
  failuresShown: 5,
  problemsShown: 20,
  /** Values of an input that are listed, and characters of each. */
  inputsShown: 8,
  inputChars: 60,
  /** Characters that a column of texts keeps in a terminal which is too narrow. */
  narrowColumnChars: 14,
  /** Of the first line of an error. */
  errorChars: 200,
  /** For a scheduler to answer whether it runs. */
  aliveTimeoutMs: 5_000,
  /** For its status over HTTP. */
  statusTimeoutMs: 5_000,
  /** Functions that a status in words lists. */
  functionsShown: 10,
  /** Rows of each table of `acme top`, pause between two looks, and how long a cluster may be away meanwhile. */
  topRows: 50,
  /** Failed calls that it names for each kind of error, and characters of inputs that it shows at least. */
  topFailedCalls: 3,
  topInputChars: 20,
  topMs: 1_000,
  topAwayMs: 60_000,
  /** `acme serve` tells the progress of a map this often, and looks this often whether its parent lives. */
  servedProgressMs: 200,
  parentMs: 1_000,
  /** It looks at a run that it waits for this often, in at most this share of the time. */
  servedLookMs: 2_000,
  servedLookShare: 0.1,
  /** Bytes of a pickle in one of its lines, and of the values after which a request for several ends. */
  servedPieceBytes: 768 * KiB,
  servedValuesBytes: 16 * 2 ** 20,
  /** What ssh may send of a remote cluster directory. */
  remoteBytes: 512 * KiB,
  /** Ports tried for one end of a tunnel, since another program may take one in between. */
  portTries: 5,
  /** For ssh to end by itself before it is killed. */
  sshCloseMs: 2_000,
  /** A connection without a sign of life: ssh asks this often, and gives up after three. */
  sshAliveS: 15,
  /** A folder without a socket, older than this, is no session's that is just beginning. */
  sshFolderAgeMs: 60_000,
});
