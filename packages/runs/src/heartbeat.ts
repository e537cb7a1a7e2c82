// A minimal entry point for processes that only watch a run's owner and must start quickly.
export { readHeartbeat } from "./records/owner-files.js";
