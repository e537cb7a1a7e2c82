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
import type { InputChunk } from "../inputs/call-source.js";
import { allArguments, type Inputs } from "../inputs/inputs.js";
import { lazyCallKey } from "../stored/call-keys.js";
import { LazyKeys } from "./lazy-keys.js";
import type { SessionSetup } from "./session-setup.js";

export class SessionArguments {
  /** The arguments of all calls, where they are known in advance. */
  readonly known: ContainerContent["inputs"];
  readonly #paths: RunPaths;
  readonly #inputs: Inputs;
  readonly #keys: LazyKeys;
  /** Undefined for known inputs, and for a growing map, whose run lists its calls. */
  readonly #taken: TakenArguments | undefined;

  constructor({ map: { inputs }, run, taken }: SessionSetup) {
    this.known = argumentColumns(inputs);
    this.#paths = run.storedRun.paths;
    this.#inputs = inputs;
    this.#keys = new LazyKeys(this.#paths.takenKeys);
    this.#taken = this.known || inputs.growing ? undefined : new TakenArguments(inputs, taken);
  }

  columns(count: number): ContainerContent["inputs"] {
    if (this.known !== undefined) return this.known;
    const entries = this.#taken?.taken ?? submittedArguments(this.#paths);
    return entries && takenColumns(entries, count);
  }

  /**
   * Compares calls from lazy inputs with those that have results, and records the others. Returns undefined for
   * other inputs.
   *
   * @throws InputsChangedError if a call has a result for other arguments
   */
  check(chunk: InputChunk, hasResult: (index: number) => boolean): Promise<void> | undefined {
    return this.#taken && this.#check(chunk, this.#taken, hasResult);
  }

  async #check(
    { positions, calls }: InputChunk,
    taken: TakenArguments,
    hasResult: (index: number) => boolean,
  ) {
    const stored = await this.#keys.stored();
    const newKeys: [number, string][] = [];
    for (const [at, args] of calls.entries()) {
      const index = positions[at] as number;
      // An argument that cannot be encoded fails when it is sent.
      const key = await lazyCallKey(args, this.#inputs).catch(() => undefined);
      const earlier = stored.get(index);
      // A stored key may have only the beginning of each argument.
      const differs = () =>
        earlier === undefined
          ? taken.differs(index, allArguments(this.#inputs, args))
          : earlier !== key;
      if (hasResult(index) && differs())
        throw new InputsChangedError(
          this.#paths.folder,
          `call ${index} has other arguments`,
          index,
        );
      if (key !== undefined && key !== earlier) newKeys.push([index, key]);
    }
    await this.#keys.add(newKeys);
  }

  /** Records the arguments of a call from lazy inputs, for the container. */
  record(index: number, args: () => readonly unknown[], hasResult: boolean): void {
    // Keep the recorded arguments of a result from an earlier session.
    if (!hasResult || !this.#taken?.has(index)) this.#taken?.add(index, args());
  }

  /** Ignores errors such as a full disk, since the next session reads the arguments again. */
  async save(): Promise<void> {
    if (this.#taken === undefined) return;
    await this.#keys.close();
    const { frames } = await encodeValue(this.#taken.taken);
    await writeFrames(this.#paths.taken, frames, { replace: true }).catch(() => undefined);
  }
}
