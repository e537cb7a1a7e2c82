"""Starts a process before its map, and keeps it for the next map if that is safe."""
