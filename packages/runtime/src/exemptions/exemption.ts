// An exemption makes something not count for a result because of its name alone. A wrong one leaves a stale value, so
// all of them are in this folder, and they follow three rules:
//
// - The name is certain: a whole name, or a word that has no other meaning. `SSH_` is also a sea surface height.
// - The comment above an entry says why it cannot matter.
// - `exemptions.test.ts` has a name that it catches, and a near miss that it must not catch.

export type Exemptions = Readonly<Record<string, RegExp>>;

/** Matches exactly the names that the patterns spell out. Each text holds patterns that are separated by spaces. */
export const oneOf = (...texts: readonly string[]): RegExp =>
  new RegExp(`^(?:${texts.join(" ").replaceAll(" ", "|")})$`);

/** Returns a test of whether any of the exemptions catches a name. */
export function matcherOf(exemptions: Exemptions): (name: string) => boolean {
  const patterns = Object.values(exemptions);
  return (name) => patterns.some((pattern) => pattern.test(name));
}
