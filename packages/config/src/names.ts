// Names that the command line shows in its help and checks while it parses.
// This is an entry point without imports, so that parsing does not load the packages that use them.

/** The name of a cluster that was started without one. */
export const defaultClusterName = "default";

/** The types that a user can state for an input or a column. */
export const valueTypes = ["text", "number", "float", "int", "boolean"] as const;

export type ValueType = (typeof valueTypes)[number];
