// Reads results by position from a container written by `container.ts`, which may hold their only copy.

import {
  type DatasetSummary,
  type FileSummary,
  type GroupIndex,
  indexGroups,
  inspectFile,
  type NDArray,
  readDataset,
} from "@acme/hdf5";
import { statNow } from "@acme/runtime/files";
import type { StoredRun } from "../records/run-file.js";
import { completeAttribute } from "./container.js";
import { StackedReader } from "./stacked-reader.js";

/** Whether a container has links or a virtual dataset. Only a virtual `result_0` is not contiguous. */
export const refersToFiles = ({ hasLinks, datasets }: FileSummary): boolean =>
  hasLinks || datasets.some(({ name, contiguous }) => name === "result_0" && !contiguous);

/** Readers for the arrays of individual calls. */
interface Readers {
  readonly groups: GroupIndex | undefined;
  readonly stacked: StackedReader | undefined;
}

/** Reads one version of a container. Get one from `open`, and check `holds` before reading a call with `arraysAt`. */
export class ContainerResults {
  /** Whether the container holds the result of every call. */
  readonly isWhole: boolean;
  /** The number of calls in the container, finished or not. */
  readonly count: number;
  readonly #storedRun: StoredRun;
  /** The `completed` mask. Undefined if the container holds all results. */
  readonly #completed: NDArray["data"] | undefined;
  readonly #holdsArrays: boolean;
  /** Identifies the container file, to detect when it is replaced. */
  readonly #stamp: string;
  #readers: Promise<Readers> | undefined;

  private constructor(storedRun: StoredRun, summary: FileSummary, completed: NDArray | undefined) {
    const { attributes } = summary;
    this.isWhole = attributes.get(completeAttribute) === 1n;
    this.count = Number(attributes.get("n_inputs") ?? 0);
    this.#storedRun = storedRun;
    this.#completed = completed?.data;
    this.#holdsArrays =
      this.isWhole || (!attributes.has("results_are_in") && !refersToFiles(summary));
    this.#stamp = fileIdentity(storedRun.paths.container);
  }

  /** Opens the container. Returns undefined unless it is from this run and revision, since positions could differ. */
  static async open(storedRun: StoredRun): Promise<ContainerResults | undefined> {
    const { run, paths } = storedRun;
    const summary = await inspectFile(paths.container, ["result_0", "completed"]);
    if (summary?.attributes.get("run_id") !== run.runId) return undefined;
    const revision = summary.attributes.get("inputs_revision") ?? 0n;
    if (revision !== BigInt(run.revision ?? 0)) return undefined;
    const mask = summary.datasets.find(({ name }) => name === "completed");
    const isComplete = summary.attributes.get(completeAttribute) === 1n;
    const completed = mask && !isComplete ? await readDataset(paths.container, mask) : undefined;
    return new ContainerResults(storedRun, summary, completed);
  }

  /** Whether the container marks a call as completed, with either a copy or a link. */
  shows(at: number): boolean {
    return this.isWhole ? at < this.count : this.#completed?.[at] === 1;
  }

  get showsAny(): boolean {
    return this.isWhole || (this.#completed as Uint8Array | undefined)?.includes(1) === true;
  }

  /** Whether the container has a copy of a call's arrays. */
  holds(at: number): boolean {
    return this.#holdsArrays && this.shows(at);
  }

  readers(): Promise<Readers> {
    this.#readers ??= (async () => ({
      groups: await indexGroups(this.#storedRun.paths.container),
      stacked: await StackedReader.open(this.#storedRun),
    }))();
    return this.#readers;
  }

  async #datasetsAt(at: number): Promise<readonly DatasetSummary[]> {
    const { groups } = await this.readers();
    return (await groups?.([`comp_${at}`]))?.get(`comp_${at}`) ?? [];
  }

  /** The shapes of the arrays of a call; none if its result is an object. */
  async shapesAt(at: number): Promise<(readonly number[])[]> {
    const { stacked } = await this.readers();
    const shapes = (await this.#datasetsAt(at)).map(({ shape }) => shape);
    return stacked ? [stacked.shapeAt(at), ...shapes] : shapes;
  }

  /**
   * Reads the named arrays of a call.
   *
   * @throws Error if the container has been replaced
   */
  async arraysAt(at: number, names: readonly string[]): Promise<Map<string, NDArray>> {
    const { container } = this.#storedRun.paths;
    const { stacked } = await this.readers();
    const arrays = new Map<string, NDArray>();
    const stackedArrays = names.includes("result_0") && stacked?.read([at]);
    if (stackedArrays) arrays.set("result_0", stackedArrays.get(at) as NDArray);
    for (const datasetInfo of arrays.size < names.length ? await this.#datasetsAt(at) : []) {
      if (!names.includes(datasetInfo.name)) continue;
      arrays.set(datasetInfo.name, (await readDataset(container, datasetInfo)) as NDArray);
    }
    if (fileIdentity(container) === this.#stamp) return arrays;
    throw new Error(`${container} has been replaced meanwhile`);
  }
}

function fileIdentity(path: string): string {
  const { ino, mtimeMs } = statNow(path) ?? {};
  return `${ino} ${mtimeMs}`;
}
