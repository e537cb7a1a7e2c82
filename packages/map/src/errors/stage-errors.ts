// The error of a map that cannot follow an earlier stage, which is a run whose files or results it uses.
import { AcmeError } from "@acme/protocol";

const obstacles = {
  missing: "holds no run to wait for: start that stage first, or correct the folder",
  cycle:
    "is this run or waits for it, so neither could ever start: let one of them end before you start the other",
  caller:
    "cannot end while one of its own calls waits for it: start this map after that run, outside its calls",
  open: "is still open in this program, and cannot end while it waits: start this map after that with block",
  unread:
    "cannot end before this program has read more of its outcomes: start this map after that loop",
};

const endings = {
  failed: "has failed calls",
  cancelled: "was cancelled",
  died: "has died",
};

const advice = ", so this map has computed nothing: complete that run, and start this map again";

interface StageEnd {
  readonly state: keyof typeof endings;
  readonly cause?: string | undefined;
}

/** Thrown when a map has to wait for another run that fails, or that cannot end before the map does. */
export class EarlierStageError extends AcmeError {
  readonly code = "EARLIER_STAGE";
  /** Path of the folder of that run. */
  readonly path: string;

  constructor(path: string, why: keyof typeof obstacles | StageEnd, cause?: unknown) {
    const text =
      typeof why === "string"
        ? obstacles[why]
        : `${endings[why.state]}${why.cause ? ` (${why.cause.replace(advice, "")})` : ""}${advice}`;
    super(`the earlier stage ${path} ${text}`, { cause });
    this.path = path;
  }
}
