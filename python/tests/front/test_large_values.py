"""Large results and arguments go through files, and many small results are read together."""

import glob
import os
import pathlib
import sys
import time
import unittest
from unittest import mock

import cloudpickle
import numpy
from numpy.testing import assert_equal
from test_maps import setUpModule  # noqa: F401

from _acme.storing import returned
from acme_js import AcmeError, Executor, ParallelMap
from acme_js._results import _values
from acme_js._serve._connection import Connection

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def large(kind):
    block = numpy.arange(200_000.0).reshape(500, 400)
    return [
        block,
        (block.T, block > 5, numpy.array(["a", "ü"]), []),
        {"block": block, "words": [str(x) for x in range(100_000)]},
        ["x" * 1_000_000, *"abcdefghijklmnopqrstuvwxyz"],
    ][kind]


def flip(path, at):
    with open(path, "r+b") as file:
        file.seek(at)
        byte = file.read(1)[0]
        file.seek(at)
        file.write(bytes([byte ^ 1]))


class Unstored(unittest.TestCase):
    def test_an_executor_sends_no_large_value_through_node(self):
        words = [str(x) for x in range(300_000)]
        tell = mock.patch.object(Connection, "tell", autospec=True, side_effect=Connection.tell)
        read = mock.patch.object(_values, "handed_over", side_effect=_values.handed_over)
        with tell as told, read as files, Executor(1) as pool:
            joined = pool.submit(lambda more: words + more, words[1:]).result()
            self.assertEqual(joined, words + words[1:])
            self.assertEqual(list(pool.map(len, [words, words[1:]])), [300_000, 299_999])
            assert_equal(list(pool.map(large, range(4))), list(map(large, range(4))))
            paths = [one.args[0] for one in files.call_args_list]
            self.assertFalse(any(map(os.path.exists, paths)))
        self.assertEqual(len(paths), 5)
        self.assertFalse(os.path.exists(os.path.dirname(paths[0])))
        self.assertLess(max(len(str(one.args[1])) for one in told.call_args_list), 200_000)
        self.assertEqual(glob.glob(".acme-objects-*"), [])

    def test_the_folder_of_a_map_stays_until_a_slow_reader_is_done(self):
        def slowly(path, handed_over=_values.handed_over):
            time.sleep(0.2)
            return handed_over(path)

        with mock.patch.object(_values, "handed_over", slowly):
            values = ParallelMap(large, range(4), write_worker_results=False).compute()
        assert_equal(values, list(map(large, range(4))))
        values[0][0] = 1
        self.assertEqual(glob.glob(".acme-objects-*"), [])

    def test_a_worker_that_lacks_the_folder_sends_the_pickle(self):
        data = returned.pickle_or_path(large(2), "elsewhere")
        assert_equal(_values.Values().of({"parts": [data]}), large(2))

    def test_a_result_that_cannot_be_pickled_leaves_no_file(self):
        os.mkdir("failed")
        with self.assertRaises(TypeError):
            returned.pickle_or_path([large(0), (x for x in ())], "failed")
        self.assertEqual(os.listdir("failed"), [])


class Stored(unittest.TestCase):
    def test_large_results_are_read_from_their_files(self):
        for pack in (False, True):
            pmap = ParallelMap(large, range(4), output_dir=f"large-{pack}", pack=pack)
            pmap.compute(verbose=False)
            assert_equal(list(pmap.results), list(map(large, range(4))))
            pmap.results[0][0] = 1

    def test_large_pickles_of_one_form_keep_their_sizes(self):
        def padded(x):
            return {"block": numpy.full(10_000 + x // 7, x)}

        pmap = ParallelMap(padded, range(60), output_dir="padded")
        pmap.compute(verbose=False, parallelism=2)
        assert_equal(list(pmap.results), list(map(padded, range(60))))

    @unittest.skipUnless(os.environ.get("ACME_TEST_SOAK"), "it writes 600 MB")
    def test_a_pickle_that_is_too_large_for_node_has_its_row(self):
        pmap = ParallelMap(lambda x: {"k": x, "block": bytes(600_000_000)}, [7], output_dir="huge")
        pmap.compute(verbose=False)
        self.assertEqual(pmap.table().loc[0, ["k", "status"]].tolist(), [7, "done"])
        self.assertEqual(len(pmap.results[0]["block"]), 600_000_000)

    def test_a_file_that_changes_after_its_check_is_not_returned(self):
        pmap = ParallelMap(large, [0], output_dir="changing")
        pmap.compute(verbose=False)

        def changed(place, is_pickle, read=_values.stored_parts):
            flip(place["path"], place["bytes"] // 2)
            return read(place, is_pickle)

        with mock.patch.object(_values, "stored_parts", changed):
            self.assertRaisesRegex(AcmeError, "has changed", pmap.results.__getitem__, 0)

    def test_one_damaged_result_among_many_is_noticed(self):
        for pack in (False, True):
            pmap = ParallelMap(lambda x: {"text": f"<{x}>"}, range(40), output_dir=f"many-{pack}")
            pmap.compute(pack=pack, verbose=False)
            self.assertEqual(list(pmap.results), [{"text": f"<{x}>"} for x in range(40)])
            for path in pathlib.Path(f"many-{pack}").glob("*_payload/*"):
                if path.is_file() and b"<17>" in path.read_bytes():
                    flip(path, path.read_bytes().rindex(b"<17>") + 1)
            read = []
            self.assertRaisesRegex(AcmeError, "17.*damaged", read.extend, iter(pmap.results))
            self.assertEqual(len(read), 17)
            self.assertEqual(pmap.table().query("status != 'done'").index.tolist(), [17])

    def test_results_of_one_size_keep_their_own_layouts(self):
        def mixed(x):
            return numpy.full([(4,), (2, 2)][x % 2], x, ["i8", "f8", "u8"][x % 3])

        pmap = ParallelMap(mixed, range(12), output_dir="mixed", pack=True)
        pmap.compute(verbose=False)
        self.assertEqual(list(map(repr, pmap.results)), [repr(mixed(x)) for x in range(12)])
