"""Records the files, variables and code that a call uses, also in its child processes."""
