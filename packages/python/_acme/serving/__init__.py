"""The process that runs the calls of a function, and what surrounds each call."""
