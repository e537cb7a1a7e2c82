// The types with which a map names the earlier stages that it waits for, and shows that it does.
import type { WhichRun } from "@acme/runs";

/** A run to wait for: its folder, or what `detach()` has returned. */
export type EarlierStage = string | StageFolder;

interface StageFolder extends WhichRun {
  /** Path of the run folder. */
  readonly folder: string;
}

/** How a map in the foreground shows that it waits, and how it is stopped. */
export interface Foreground {
  print(text: string): void;
  readonly stop: AbortSignal;
}
