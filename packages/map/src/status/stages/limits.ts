// Limits for finding and awaiting the earlier stages of a run.

export const stageLimits = Object.freeze({
  /** How many folders the search for runs in a project reads, how deep, and up to which size of their listings. */
  searchedFolders: 200,
  searchedBytes: 2 ** 17,
  searchDepth: 3,
  /** How many runs are examined although the list of runs does not say where they write. */
  unknownRuns: 50,
  /** How many folders that list has for the outputs of a run. More are replaced by their parents. */
  outputFolders: 16,
  /** A waiting map asks again after this share of the time that it has waited, but within `queryMs`. */
  queryShare: 0.1,
  queryMs: 15_000,
});
