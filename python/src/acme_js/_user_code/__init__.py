"""Finds the user's modules, and reads from source and bytecode what their code uses."""
