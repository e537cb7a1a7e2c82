"""Pickles the functions and classes of a notebook, in the kernel and on workers."""
