// Splits paths, and classifies files by their names alone. `typeOf` returns a file's type. `isIncidental`
// recognizes logs, notes, documents and figures, which people keep beside their data without meaning them as input.

export const nameOf = (path: string): string =>
  path.slice(path.lastIndexOf("/", path.length - 2) + 1);

export const folderOf = (path: string): string =>
  path.slice(0, path.lastIndexOf("/", path.length - 2));

/** The extension, together with that of a compression. Subfolders, which end in a slash, are one type. */
export function typeOf(path: string): string {
  if (path.endsWith("/")) return "/";
  const type = /\.[a-z\d]+(?:\.(?:gz|bz2|xz|zst))?$/i.exec(nameOf(path))?.[0] ?? "";
  // The parts of a split file, such as `reads.001`, belong together.
  return type.toLowerCase().replace(/^\.\d+/, ".0");
}

const logNames = [
  /\.(?:log(?:\.\d+)?|err|Rout|[oe]\d+(?:\.\d+)?)$/i,
  /^(?:slurm-.*|nohup)\.out(?:\.old)?$|^(?:.*[._-])?logs?(?:\.txt|\/)?$/i,
];

export const isLog = (path: string): boolean => logNames.some((one) => one.test(nameOf(path)));

export const isFigure = (path: string): boolean => /\.(?:png|jpe?g|gif|svg|pdf|eps)$/i.test(path);

/** Whether its name alone says that a file is a note, whatever its type. */
export const isNote = (path: string): boolean =>
  /^(?:readme|notes?|todo|changelog|licen[cs]e)(?:[._ -].*)?$|~$/i.test(nameOf(path));

const isDocument = (path: string): boolean =>
  /\.(?:ipynb|md|rst|tex|bib|html?|docx?|odt|pptx?|odp)$/i.test(path);

export const isIncidental = (path: string): boolean =>
  isLog(path) || isFigure(path) || isNote(path) || isDocument(path);
