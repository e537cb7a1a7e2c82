// Formats memory sizes for batch systems, as integers with a binary unit. Sizes are rounded up, because a
// job that requests less than its workers use is killed.

const KiB = 1024;

/** Formats a size for SLURM in the largest unit that fits, with a minimum of `1K`. */
export function slurmMemory(bytes: number): string {
  if (bytes >= KiB ** 3) return `${Math.ceil(bytes / KiB ** 3)}G`;
  if (bytes >= KiB ** 2) return `${Math.ceil(bytes / KiB ** 2)}M`;
  return `${Math.max(1, Math.ceil(bytes / KiB))}K`;
}

/** Formats a size for PBS in the largest unit that gives at least 10, so that rounding adds little. */
export function pbsMemory(bytes: number): string {
  const units = ["B", "kB", "MB", "GB", "TB"];
  let value = bytes;
  let unit = 0;
  while (value >= 10 * KiB && unit < units.length - 1) {
    value /= KiB;
    unit += 1;
  }
  return `${Math.ceil(value)}${units[unit]}`;
}
