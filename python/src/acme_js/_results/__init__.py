"""Turns stored results into Python values, data frames and labelled arrays."""
