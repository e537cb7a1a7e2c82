// Programs that are taken as observed, although their machine code can open files without the C library.
// `observer-library.test.ts` in `@acme/calls` has their near misses.

/** uv does that only to install packages. As a gap, `uv run` would hide the program that it starts. */
export const observedPrograms = ["uv"];
