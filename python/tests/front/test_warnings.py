"""A map mentions the warnings and original errors that a loop in this process would show."""

import contextlib
import io
import sys
import unittest
import warnings

import cloudpickle
from test_maps import setUpModule  # noqa: F401

from acme_js import MapError, ParallelMap

cloudpickle.register_pickle_by_value(sys.modules[__name__])


class Unstable(UserWarning):
    pass


def fit(case):
    with warnings.catch_warnings():
        if case == "insists":
            warnings.simplefilter("always", Unstable)
        if case != "silent":
            warnings.warn(f"{case} fit", RuntimeWarning if case == "overflows" else Unstable, 1)


def printed(pmap):
    with contextlib.redirect_stderr(io.StringIO()) as output:
        pmap.compute(progress=False)
    return output.getvalue()


class Shown(unittest.TestCase):
    def test_the_filters_of_the_kernel_apply_after_those_of_the_call(self):
        cases = ["silent", "plain", "insists", "overflows", "noisy"]
        pmap = ParallelMap(fit, cases, output_dir="filtered")
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", UserWarning)
            warnings.filterwarnings("default", "NOISY", module=__name__)
            warnings.filterwarnings("ignore", module="another_module")
            text = printed(pmap)
        self.assertIn("3 of 5 calls warned: Unstable (calls 2, 4), RuntimeWarning (call 3)", text)
        self.assertEqual([one["index"] for one in pmap.run.describe()["warned"]], [2, 3, 4])

    def test_a_map_without_files_says_how_to_read_warnings(self):
        text = printed(ParallelMap(fit, ["plain"] * 200, write_worker_results=False))
        self.assertRegex(text, "200 of 200 calls warned: Unstable .* verbose=True")

    def test_each_cause_of_a_wrapping_error_is_shown(self):
        def prepare(table):
            try:
                return table[0]
            except LookupError as error:
                raise RuntimeError("no model") from error

        with self.assertRaises(MapError) as raised:
            printed(ParallelMap(prepare, [{}, []], write_worker_results=False))
        chain = ".*direct cause.*RuntimeError: no model"
        self.assertRegex(str(raised.exception), f"(?s)KeyError: 0{chain}.*IndexError{chain}")
