// The limits of this package. They guard against mistakes, not attacks, since users write their own
// configuration.

export const configLimits = {
  /** Maximum nesting depth of a file. Deeper nesting is taken to be a recursive alias. */
  depth: 64,
} as const;
