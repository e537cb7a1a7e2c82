// Tables of patterns that match whole names, for the exemptions of change detection and of a program's set-up.

export type Exemptions = Readonly<Record<string, RegExp>>;

/** Matches exactly the names that the patterns spell out. Each text holds patterns that are separated by spaces. */
export const oneOf = (...texts: readonly string[]): RegExp =>
  new RegExp(`^(?:${texts.join(" ").replaceAll(" ", "|")})$`);

/** Returns a test of whether any of the exemptions catches a name. */
export function matcherOf(exemptions: Exemptions): (name: string) => boolean {
  const patterns = Object.values(exemptions);
  return (name) => patterns.some((pattern) => pattern.test(name));
}
