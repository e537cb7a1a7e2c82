"""Prints lines of 100 bytes: as the function of a map, or as a script."""

import sys

FILLER = "x" * 90


def print_lines(count: int) -> int:
    for number in range(count):
        print(f"{number:8} {FILLER}")
    return count


if __name__ == "__main__":
    print_lines(int(sys.argv[1]))
