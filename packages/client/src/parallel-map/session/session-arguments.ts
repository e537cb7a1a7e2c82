// Supplies the arguments of a session's calls as columns for the container (the HDF5 file with all results). Lazy
// inputs, such as a generator, are not known in advance. Their arguments are recorded as they are read, and checked
// against those of existing results.
import {
  argumentColumns,
  type ContainerContent,
  type RunPaths,
  submittedArguments,
  TakenArguments,
  takenColumns,
  writeFrames,
} from "@acme/runs";
import { encodeValue } from "@acme/serialize";
import { InputsChangedError } from "../errors/map-errors.js";
import type { SessionSetup } from "./session-setup.js";

export class SessionArguments {
  /** The arguments of all calls, where they are known in advance. */
  readonly known: ContainerContent["inputs"];
  readonly #paths: RunPaths;
  /** Undefined for known inputs, and for a growing map, whose run lists its calls. */
  readonly #taken: TakenArguments | undefined;

  constructor({ map: { inputs }, run, taken }: SessionSetup) {
    this.known = argumentColumns(inputs);
    this.#paths = run.storedRun.paths;
    this.#taken = this.known || inputs.growing ? undefined : new TakenArguments(inputs, taken);
  }

  columns(count: number): ContainerContent["inputs"] {
    if (this.known !== undefined) return this.known;
    const entries = this.#taken?.taken ?? submittedArguments(this.#paths);
    return entries && takenColumns(entries, count);
  }

  /**
   * Records the arguments of a call from lazy inputs.
   *
   * @throws InputsChangedError if the call has a result for other arguments
   */
  record(index: number, args: () => readonly unknown[], hasResult: boolean): void {
    if (hasResult && this.#taken?.differs(index, args()))
      throw new InputsChangedError(this.#paths.folder, `call ${index} has other arguments`, index);
    // Keep the recorded arguments of a result from an earlier session.
    if (!hasResult || !this.#taken?.has(index)) this.#taken?.add(index, args());
  }

  /** Ignores errors such as a full disk, since the next session reads the arguments again. */
  async save(): Promise<void> {
    if (this.#taken === undefined) return;
    const { frames } = await encodeValue(this.#taken.taken);
    await writeFrames(this.#paths.taken, frames, { replace: true }).catch(() => undefined);
  }
}
