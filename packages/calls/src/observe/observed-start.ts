// Prepares a program to be started with the observer library, or else without it if it could not load it.
import { hasSameSizeAndTime, stampFrom, stampOf } from "@acme/runs/write";
import { observerLimits } from "../limits.js";
import type { NativeRecords } from "../task-context.js";
import { checkProgram, type ObserverLibrary, observerLibrary } from "./observer-library.js";
import { gapRecord, parseRecords, RecordFile } from "./record-file.js";

interface Start {
  readonly program: string;
  readonly folder: string;
  readonly env: NativeRecords["env"];
}

/** The result of checking a program, which holds until its file changes. */
interface CheckedProgram {
  readonly records: string;
  readonly isObservable: boolean;
  isCurrent(): boolean;
}

const checkedPrograms = new Map<string, CheckedProgram>();

function check(library: ObserverLibrary, { program, folder, env }: Start): CheckedProgram {
  // Calls that each have a folder of their own find the same program, unless its path is relative.
  const isRelative = program.includes("/")
    ? program[0] !== "/"
    : /(?:^|:)(?!\/)/.test(env.PATH ?? "");
  const key = `${program}\0${env.PATH}\0${isRelative ? folder : ""}`;
  const known = checkedPrograms.get(key);
  if (known?.isCurrent()) return known;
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
      const now = file && stampOf(file.path);
      if (stamp === undefined) return reason === "launcher";
      return hasSameSizeAndTime(stamp, now) && stamp.ctimeMs === now?.ctimeMs;
    },
  };
  if (checkedPrograms.size >= observerLimits.cachedPrograms) checkedPrograms.clear();
  checkedPrograms.set(key, result);
  return result;
}

/** The observation of one program and its descendants. */
export class ObservedStart {
  /** What to add to the program's environment. Empty if it is not observed. */
  readonly variables: Readonly<Record<string, string>> = {};
  /** Why no program is observed on this host. Undefined if the library is available. */
  readonly #unavailable: string | undefined;
  readonly #env: Start["env"];
  readonly #startMs = Date.now();
  readonly #file: RecordFile | undefined;
  /** The records about the program itself. */
  readonly #first: string = "";

  /** Never throws: a call must not fail because it cannot be observed. */
  constructor(start: Start) {
    const library = observerLibrary();
    this.#env = start.env;
    if (typeof library === "string") {
      this.#unavailable = library;
      return;
    }
    try {
      const { records, isObservable } = check(library, start);
      this.#first = records;
      if (!isObservable) return;
      this.#file = new RecordFile(library.folder);
      // Ours comes last, since a sanitizer's library must be first. A map within a call has it already.
      const others = start.env.LD_PRELOAD ?? "";
      const preload = others.includes(library.path)
        ? others
        : [others, library.path].filter(Boolean).join(":");
      this.variables = { LD_PRELOAD: preload, ACME_FILE_RECORDS: this.#file.path };
    } catch {
      this.#first = gapRecord("records");
    }
  }

  /** Returns the records so far. */
  read(): NativeRecords {
    return this.#records(this.#file?.read());
  }

  /** Describes records that the program has taken from the file itself. */
  describeRelayed(
    text: string,
    { times, project }: Partial<Pick<NativeRecords, "times" | "project">>,
  ): NativeRecords {
    return { text, env: this.#env, times: times ?? this.#records().times, project };
  }

  /** Ends the observation, and returns its records. */
  close(): NativeRecords {
    return this.#records(this.#file?.close());
  }

  #records(text = ""): NativeRecords {
    const times = { startMs: this.#startMs, endMs: Date.now() };
    return { text: this.#first + text, unavailable: this.#unavailable, env: this.#env, times };
  }
}
