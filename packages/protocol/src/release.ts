// The release of acme. Only processes of the same release work together.

/** The version of all packages. It is not read from a package.json, because every process needs it to start. */
export const release = "0.7.0";

/** Explains why a client or worker cannot join a scheduler. */
export const otherReleaseText = (role: string, own: string, ofScheduler: string): string =>
  `this ${role} runs acme ${own}, and the scheduler ${ofScheduler}: install the same release of acme for ` +
  "both, and restart the cluster";
