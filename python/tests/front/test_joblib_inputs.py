"""The calls that a generator yields keep the values that they had then."""

import contextlib
import types
import unittest
import weakref
from unittest import mock

import numpy as np

from acme_js._fingerprints._fingerprint import Fingerprints
from acme_js._joblib import _inputs as _joblib_inputs
from acme_js._joblib._inputs import YieldedCalls

LENGTH = 10_000


def collected(arguments):
    with contextlib.closing(YieldedCalls(None, is_generated=True)) as calls:
        for one in arguments:
            calls.add((print, [one], {}))
        with calls.finished() as items:
            return [args[0] for _, args, _ in items]


class Doubled:
    """Makes a new array whenever it is pickled."""

    def __getstate__(self):
        return {"data": np.ones(LENGTH) * 2}


class Inputs(unittest.TestCase):
    def test_changed_arguments_are_as_they_were_yielded(self):
        def changing():
            for number in range(3):
                small["x"], large[:], long[-1] = number, number, number
                yield from (small, large, holder, long)
            small.clear()

        small, large, long = {}, np.zeros(LENGTH), list(range(10 * LENGTH))
        holder = types.SimpleNamespace(data=large, function=lambda: 1)
        got = collected(changing())
        self.assertEqual(got[::4], [{"x": 0}, {"x": 1}, {"x": 2}])
        self.assertEqual([one[-1] for one in got[1::4] + got[3::4]], [0, 1, 2] * 2)
        self.assertTrue(all(a.data is b for a, b in zip(got[2::4], got[1::4], strict=True)))

    def test_unchanged_arguments_stay_the_same_objects(self):
        values = [{"a": [1]}, np.zeros(LENGTH), Doubled(), (x for x in ()), np.random.RandomState()]
        got = collected(iter(values * 3))
        self.assertEqual(list(map(id, got)), list(map(id, values * 3)))

    @mock.patch.object(_joblib_inputs, "HELD_BYTES", 0)
    def test_chunks_leave_memory_and_keep_their_fingerprints(self):
        def chunks(alive):
            for number in range(5):
                array = np.arange(2.0 * LENGTH).reshape(100, -1) + number
                alive.append(weakref.ref(array))
                yield from (array, array.T, array[:, ::2], {"in": (array,)})

        def digests(values):
            return [Fingerprints().of("x", one).digest for one in values]

        alive = []
        got = collected(chunks(alive))
        self.assertEqual([one() for one in alive[:3]], [None] * 3)
        self.assertEqual(digests(got), digests(chunks([])))

    @mock.patch.object(_joblib_inputs._ArrayCopy, "bytes_left", 1)
    def test_a_change_at_an_unknown_time_stops(self):
        def changing(data):
            yield from [data] * 5
            data[0] = 1
            yield data

        with self.assertRaisesRegex(ValueError, "changed a large ndarray.*yield a copy"):
            collected(changing(np.zeros(LENGTH)))
