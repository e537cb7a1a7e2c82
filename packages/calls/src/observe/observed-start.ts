// acme learns which files a program uses by preloading a library into it (`native/observe.c`). `ObservedStart`
// checks that the program can load the library, provides the environment variables that preload it, and reads its
// records. A program that cannot load it runs unobserved.
import { realpathSync } from "node:fs";
import type { CallRecords } from "@acme/changes/records";
import {
  gapRecord,
  hasSameSizeAndTime,
  parseRecords,
  stampFrom,
  stampOf,
} from "@acme/changes/records";
import { orElse } from "@acme/runtime/values";
import { observerLimits } from "../limits.js";
import { checkProgram, type ObserverLibrary, observerLibrary } from "./observer-library.js";
import type { OverwriteLogs } from "./overwrites/overwrite-log.js";
import { RecordFile } from "./record-file.js";

export const observationOff = "observation is turned off";

interface StartOptions {
  readonly program: string;
  readonly args?: readonly string[];
  readonly folder: string;
  readonly env: CallRecords["env"];
  /** The number of the call, unless the process serves several. */
  readonly callId?: number | undefined;
}

/** The result of checking a program, which holds until its file changes. */
interface CheckedProgram {
  readonly records: string;
  readonly isObservable: boolean;
  isCurrent(): boolean;
}

const checkedPrograms = new Map<string, CheckedProgram>();

function checkObservable(
  library: ObserverLibrary,
  { program, folder, env }: StartOptions,
): CheckedProgram {
  // Calls that each have a folder of their own find the same program, unless its path is relative.
  const isRelative = program.includes("/")
    ? program[0] !== "/"
    : /(?:^|:)(?!\/)/.test(env.PATH ?? "");
  const key = `${program}\0${env.PATH}\0${isRelative ? folder : ""}`;
  const cached = checkedPrograms.get(key);
  if (cached?.isCurrent()) return cached;
  const text = checkProgram(library, { program, cwd: folder, searchPath: env.PATH });
  const records = [...parseRecords(text)];
  const file = records.find(({ kind }) => kind === "X");
  const reason = records.find(({ kind }) => kind === "G")?.reason ?? "unreadable";
  const stamp = file?.stats && stampFrom(file.path, file.stats);
  const result = {
    records:
      text.replace(/G [^\0]*\0[^\0]*\0\0/, "") +
      (reason === "none" ? "" : gapRecord(reason, program)),
    isObservable: reason === "none",
    isCurrent() {
      const currentStamp = file && stampOf(file.path);
      if (stamp === undefined) return reason === "launcher";
      return hasSameSizeAndTime(stamp, currentStamp) && stamp.ctimeMs === currentStamp?.ctimeMs;
    },
  };
  if (checkedPrograms.size >= observerLimits.cachedPrograms) checkedPrograms.clear();
  checkedPrograms.set(key, result);
  return result;
}

/** The records of the images that Docker or Podman may run, if one of them is the program itself. */
function engineRecords(library: ObserverLibrary, start: StartOptions): string {
  const { program, args, folder, env } = start;
  if (!/(?:^|\/)(?:docker|podman)$/.test(program)) return "";
  const text = checkProgram(library, { program, args, cwd: folder, searchPath: env.PATH });
  const records = [...parseRecords(text)].filter(({ kind }) => kind === "E");
  return records.map(({ path, otherPath }) => `E\0${path}\0${otherPath}\0`).join("");
}

/** The observation of one program and its descendants. */
export class ObservedStart {
  /** What to add to the program's environment. Empty if it is not observed. */
  readonly variables: Readonly<Record<string, string>> = {};
  /** Why no program is observed on this host. Undefined if the library is available. */
  readonly #unavailableReason: string | undefined;
  readonly #env: StartOptions["env"];
  readonly #startMs = Date.now();
  readonly #file: RecordFile | undefined;
  /** The records about the program itself. */
  readonly #programRecords: string = "";

  /** Never throws: a call must not fail because it cannot be observed. */
  constructor(start: StartOptions, preloads: boolean) {
    const library = preloads ? observerLibrary() : observationOff;
    this.#env = start.env;
    if (typeof library === "string") {
      this.#unavailableReason = library;
      return;
    }
    try {
      const { records, isObservable } = checkObservable(library, start);
      // The worker enters the call's folder, so no record of the program shows the links on the way.
      const realFolder = realpathSync.native(start.folder);
      this.#programRecords =
        records +
        engineRecords(library, start) +
        (realFolder === start.folder ? "" : `J\0${start.folder}\0${realFolder}\0`);
      if (!isObservable) return;
      this.#file = new RecordFile(library.folder, start.callId);
      // Ours comes last, since a sanitizer's library must be first. A map within a call has it already.
      const existingPreload = start.env.LD_PRELOAD ?? "";
      const preload = existingPreload.includes(library.path)
        ? existingPreload
        : [existingPreload, library.path].filter(Boolean).join(":");
      this.variables = { LD_PRELOAD: preload, ACME_FILE_RECORDS: this.#file.path };
    } catch {
      this.#programRecords = gapRecord("records");
    }
  }

  /** Lets the program take part in the overwrite logs of a session. */
  linkLogs(logs: OverwriteLogs | undefined): void {
    orElse(() => this.#file?.linkLogs(logs), undefined);
  }

  /** Returns the records about the program itself, for a program that takes all others from the file. */
  describe(): CallRecords {
    return this.#buildRecords();
  }

  /** Returns the records that have not been taken from the file, and leaves them there. */
  peek(): CallRecords {
    // Python overwrites what it has taken with zeros.
    return this.#buildRecords(this.#file?.read().replace(/^\0+/, ""));
  }

  /** Ends the observation, and returns its records. */
  close(): CallRecords {
    return { ...this.#buildRecords(this.#file?.close()), trails: this.endTrails() };
  }

  /** See {@link RecordFile.endTrails}. */
  endTrails(of?: number | "all"): string[] {
    return orElse(() => this.#file?.endTrails(of), undefined) ?? [];
  }

  #buildRecords(text = ""): CallRecords {
    const unavailable = this.#unavailableReason;
    return {
      text: this.#programRecords + text,
      unavailable,
      env: this.#env,
      startMs: this.#startMs,
      name: this.#file?.name,
    };
  }
}
