// Finds the run folder of a batch script, so that commands can take the script's name in its place.
import { basename, join, resolve } from "node:path";
import { firstCommand } from "@acme/map";
import { commandText } from "@acme/runtime";
import { namesIn, statNow } from "@acme/runtime/files";
import { shellQuote } from "@acme/runtime/text";
import { MapUsageError } from "../errors.js";
import { escapeControlChars } from "../terminal-text.js";
import { runsFolder } from "./submission.js";

interface ScriptRun {
  readonly folder: string;
  /** The script's file name. */
  readonly name: string;
  /** The words after `acme sbatch` that started the run. */
  readonly words: readonly string[];
}

async function listScriptRuns(): Promise<ScriptRun[]> {
  if (!statNow(runsFolder)?.isDirectory()) return [];
  const runs: ScriptRun[] = [];
  for (const entry of (await namesIn(runsFolder)).toSorted()) {
    const folder = join(runsFolder, entry);
    const command = await firstCommand(folder);
    if (command)
      runs.push({
        folder,
        name: command.name,
        words: command.words.slice(command.words.indexOf("sbatch") + 1),
      });
  }
  return runs;
}

/** A bare name that is not a file here stands for a script of that name in any folder. */
async function findScriptRuns(script: string): Promise<ScriptRun[]> {
  const isPath = script !== basename(script) || statNow(script) !== undefined;
  const isScript = (word: string) => resolve(word) === resolve(script);
  const isSameScript = ({ folder, name, words }: ScriptRun) => {
    if (name !== basename(script)) return false;
    // The plain name is only given to a script in this folder, and it holds after the project has moved.
    if (basename(folder) === name) return isScript(name);
    return !isPath || words.some(isScript);
  };
  return (await listScriptRuns()).filter(isSameScript);
}

const formatRuns = (runs: readonly ScriptRun[]): string =>
  runs
    .map(
      ({ folder, words }) =>
        `\n  ${escapeControlChars(`${shellQuote(folder)}  (sbatch ${words.map(shellQuote).join(" ")})`)}`,
    )
    .join("");

/**
 * Returns the run folder that a command's argument stands for: itself, unless it names a script that has a run.
 *
 * @throws MapUsageError if the script has several
 */
export async function resolveRunFolder(folderOrScript: string): Promise<string> {
  if (statNow(folderOrScript)?.isDirectory()) return folderOrScript;
  const runs = await findScriptRuns(folderOrScript);
  if (runs.length <= 1) return runs[0]?.folder ?? folderOrScript;
  throw new MapUsageError(
    `${folderOrScript} has ${runs.length} runs; give the folder of one:${formatRuns(runs)}`,
  );
}

/** Returns the script's name if commands find the run by it, and otherwise the run folder. */
export async function shortestName(folder: string, script: string): Promise<string> {
  const [run, other] = await findScriptRuns(script);
  const isUniqueMatch =
    run !== undefined && other === undefined && resolve(run.folder) === resolve(folder);
  return isUniqueMatch && !script.startsWith("-") ? script : folder;
}

/** Points to the runs in the hidden folder. Undefined if there are none. */
export async function hiddenRunsText(): Promise<string | undefined> {
  const runs = await listScriptRuns();
  const [firstRun] = runs;
  if (firstRun === undefined) return undefined;
  const example = `${commandText("acme")} results ${shellQuote(await shortestName(firstRun.folder, firstRun.name))}`;
  return `acme sbatch has runs here; name a script or a folder, as in ${example}:${formatRuns(runs)}`;
}
