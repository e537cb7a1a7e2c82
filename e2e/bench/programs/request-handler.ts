// What a request is for: next to nothing, so that only the way there and back counts. A file of its own,
// since piscina's threads load it.
export const work = (x: number): number => x + 1;
