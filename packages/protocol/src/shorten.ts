// Shortens text of users for messages and lists.
// Must not know what the text is.

/** At most so many characters and a mark. The middle is left out, since paths differ at their ends. */
export function shortenMiddle(text: string, chars: number): string {
  if (text.length <= chars) return text;
  const head = Math.floor(chars / 3);
  return `${text.slice(0, head)}…${text.slice(head - chars)}`;
}
