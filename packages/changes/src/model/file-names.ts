// Splits paths. `typeOf` returns a file's type, by which a listing tells the files that are alike.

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

/** Types that one reader takes alike. */
const families = [
  /^\.(?:png|jpe?g|tiff?|gif|bmp|webp)$/,
  /^\.[ct]sv$/,
  /^\.ya?ml$/,
  /^\.xlsx?$/,
  /^\.(?:h5|hdf5?)$/,
  /^\.(?:fq|fastq)$/,
  /^\.(?:fa|fna|fasta)$/,
];

/** The same for types that differ only in their spelling or compression, as `.jpg` and `.jpeg` or `.nii.gz` do. */
export function familyOf(type: string): string {
  const plain = type.replace(/(?<=.)\.(?:gz|bz2|xz|zst)$/, "");
  return families.find((one) => one.test(plain))?.source ?? plain;
}
