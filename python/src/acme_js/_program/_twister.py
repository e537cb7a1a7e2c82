"""Tells from the state of a Mersenne Twister whether it goes back to a seed.

A state is a block of 624 words, and each block follows from the one before by a step that can be
undone. A seed fills the first block by a recurrence, which random words do not satisfy.
"""

from __future__ import annotations

import functools
from typing import Any

import numpy

#: The constants of the algorithm.
_SIZE, _SHIFT, _MATRIX, _UPPER = 624, 397, numpy.uint32(0x9908B0DF), numpy.uint32(0x80000000)
_OF_NUMBER, _OF_KEY, _OF_MIXING, _KEY_BASE = 1812433253, 1664525, 1566083941, 19650218
#: How many words are examined. A seed that is a text or a list is found if it has fewer.
_EXAMINED = 130


def seeded_block(words: list[int], blocks: int) -> list[int] | None:
    """Returns the words that a seed has given the generator, at most this many blocks ago."""
    block = numpy.array(words, numpy.uint32)
    for _ in range(blocks):
        if _is_of_number(block) or _is_of_key(block):
            # The step back does not restore the first word.
            return list(block[1:].tolist())
        block = _before(block)
    return None


def _scrambled(words: Any, factor: int) -> Any:
    return (words ^ (words >> 30)) * factor


def _is_of_number(block: Any) -> bool:
    """NumPy seeds with an integer in this way."""
    first, second, third = block[1:4].tolist()
    expected = [(_scrambled(x, _OF_NUMBER) + at) % 2**32 for at, x in ((2, first), (3, second))]
    return expected == [second, third]


def _is_of_key(block: Any) -> bool:
    """Any other seed is a list of words that is repeated. Entropy fills all 624 instead."""
    positions, base = _key_constants()
    unmixed = (block[3:_EXAMINED] + positions) ^ _scrambled(block[2 : _EXAMINED - 1], _OF_MIXING)
    key = unmixed[1:] - (base ^ _scrambled(unmixed[:-1], _OF_KEY))
    return len(set(key.tolist())) <= len(key) - 2


@functools.cache
def _key_constants() -> tuple[Any, Any]:
    base = [_KEY_BASE]
    for at in range(1, _EXAMINED):
        base.append((_scrambled(base[-1], _OF_NUMBER) + at) % 2**32)
    return numpy.arange(3, _EXAMINED, dtype=numpy.uint32), numpy.array(base[4:], numpy.uint32)


def _before(block: Any) -> Any:
    """Undoes one step. Each pair has the top bit of one word and the other bits of the next."""
    late = _pairs(block[_SIZE - _SHIFT :] ^ block[:_SHIFT])
    tail = (late[1:] & _UPPER) | (late[:-1] & ~_UPPER)
    shifted = tail[_SHIFT - _SIZE :]
    first = _pairs(shifted[-1:] ^ tail[_SHIFT - _SIZE - 1 : _SHIFT - _SIZE])
    pairs = numpy.concatenate([first, _pairs(block[: _SIZE - _SHIFT] ^ shifted), late])
    return (pairs[1:] & _UPPER) | (pairs[:-1] & ~_UPPER)


def _pairs(twisted: Any) -> Any:
    is_odd = twisted >> 31
    return ((twisted ^ (is_odd * _MATRIX)) << 1) | is_odd
