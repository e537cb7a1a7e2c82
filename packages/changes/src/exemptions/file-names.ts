// The files that people keep beside their data without meaning them as input. None of these names excuses a file that
// a call has read, or one that is like what it has read in the same folder.
import { matcherOf } from "@acme/runtime/text";

/** A log changes with every run, and its loss changes no result. The patterns match paths. */
export const logs = {
  /** Also rotated ones, R's transcripts, and the streams of PBS and Grid Engine. */
  extensions: /\.(?:log(?:\.\d+)?|err|Rout|[oe]\d+(?:\.\d+)?)$/i,
  /** Where SLURM and nohup put a program's output. */
  streams: /(?:^|\/)(?:slurm-[^/]*|nohup)\.out(?:\.old)?$/,
  /** A log or their folder under the plain name. `counts_log.txt` may hold logarithms. */
  named: /(?:^|\/)logs?(?:\.txt|\/)?$/i,
  /** The streams in such a folder. Tables there may be the logs of a well or an instrument. */
  inFolder: /(?:^|\/)logs?\/(?:[^/]+\/)?[^/]+\.(?:out|stdout|stderr)$/i,
};

/** These describe a project or its data, so that no program computes from them. */
export const projectTexts = {
  /** Data sets come with several, such as `README_raw.txt`. */
  readme: /(?:^|\/)readme(?:[._ -][^/]*)?$/i,
  /** Only the whole name is certain: `license_plate.jpg` is data. */
  conventional: /(?:^|\/)(?:todo|changelog|licen[cs]e)(?:\.(?:md|txt|rst))?$/i,
  /** Jupyter saves the notebook that runs the map every few minutes. */
  notebooks: /\.ipynb$/,
  /** Editors leave these. */
  backups: /~$/,
};

/** Files that are excused only where nothing shows them to be data. */
export const sideFiles = {
  /** `note_3.txt` is one of a series, and likely data. */
  notes: /(?:^|\/)notes?(?:\.(?:md|txt|rst|org|docx?|odt))?$/i,
  /** People plot what they have computed. */
  figures: /\.(?:png|jpe?g|gif|svg|pdf|eps)$/i,
  /** They write about it, too. */
  documents: /\.(?:md|rst|tex|bib|html?|docx?|odt|pptx?|odp)$/i,
};

/** Tools keep their own state under these names, so listings and snapshots leave them out. */
export const toolState = {
  /** As `ls` and globs do. A program that reads one is seen to. */
  hidden: /^\./,
  /** Installed or compiled code, which counts by its version or its source. */
  code: /^(?:__pycache__|node_modules)$/,
};

/** The hidden files that programs read settings from, which a snapshot does have. */
export const hiddenSettings = /^\.(?:env(?:\.[\w.]+)?|Rprofile|Renviron)$/;

export const isLog = matcherOf(logs);
export const isProjectText = matcherOf(projectTexts);
export const isToolState = matcherOf(toolState);
export const isFigure = (path: string): boolean => sideFiles.figures.test(path);

/** Whether a file's name says that it is a note, whatever other files have its extension. */
export const isNote = (path: string): boolean => isProjectText(path) || sideFiles.notes.test(path);

const isSideFile = matcherOf(sideFiles);

export const isIncidental = (path: string): boolean =>
  isLog(path) || isProjectText(path) || isSideFile(path);
