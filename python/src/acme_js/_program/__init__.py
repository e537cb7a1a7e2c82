"""Finds what the program has done so far that calls need too: module state and library set-up."""
