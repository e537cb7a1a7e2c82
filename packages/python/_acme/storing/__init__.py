"""Converts the result of a call to the form in which it is stored."""
