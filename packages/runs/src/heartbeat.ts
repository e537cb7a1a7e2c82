// The entry for processes that only watch who owns a run, and must start quickly.
// Loads nothing else of this package.
export { heartbeatOf } from "./records/owner-files.js";
