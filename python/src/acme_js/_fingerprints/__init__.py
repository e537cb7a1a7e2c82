"""Fingerprints of code and values, by which a run knows which of its results are still valid."""
