"""The index of what the user's modules and cells define and use, and the readers of it."""
