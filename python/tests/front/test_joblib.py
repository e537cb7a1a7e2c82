"""The joblib backend keeps joblib's contract, and stores each Parallel call as a run."""

import contextlib
import functools
import io
import itertools
import os
import sys
from pathlib import Path
from unittest import mock

import cloudpickle
import joblib
import numpy as np
from joblib import Parallel, delayed
from test_warm import InFolder, read

import acme_js.joblib

cloudpickle.register_pickle_by_value(sys.modules[__name__])


def block(**options):
    return joblib.parallel_config(backend="acme", **{"local": True, "progress": False, **options})


def logged(x, *_):
    with open("calls", "a") as file:
        file.write(f"{x} ")
    return x


class Contract(InFolder):
    def test_keywords_keep_their_order(self):
        def names(**steps):
            return "".join(steps)

        orders = ["ab", "ba", "cba", "ac"]
        with block():
            got = Parallel(2)(delayed(names)(**dict.fromkeys(one, 1)) for one in orders)
        self.assertEqual(got, orders)

    def test_arguments_that_share_objects_are_stored_and_read(self):
        lists = [[1], [2, 3]]
        for kind in "list", "generator":
            with block(output_dir=kind):
                got = Parallel(2, return_as=kind)(delayed(max)([one], [one]) for one in lists)
                self.assertEqual(list(got), [[one] for one in lists])

    def test_calls_of_any_form_give_a_loops_values_in_order(self):
        def nested():
            threads = Parallel(2)(delayed(os.getpid)() for _ in range(2))
            return threads == [os.getpid()] * 2

        items = [
            delayed(pow)(2, 3),
            delayed(dict)(verbose=1, output_dir=None),
            delayed(functools.partial(max, 4))(5, 6, 7),
            delayed(" ".join)(["a", "b"]),
            delayed(lambda x, y=(1, 2): (x, y))(x=np.float32(1)),
            delayed(nested)(),
        ]
        expected = [function(*args, **keywords) for function, args, keywords in items[:-1]] + [True]
        for options in {}, {"output_dir": "out"}:
            with block(**options):
                self.assertEqual(repr(Parallel(-1, batch_size=4)(items)), repr(expected))
                self.assertEqual(Parallel(-1)([]), [])
                inner = (delayed(abs)(sum(Parallel(-1)([delayed(abs)(2)] * n))) for n in (1, 2, 0))
                self.assertEqual(Parallel(-1)(inner), [2, 4, 0])
        self.assertEqual(os.listdir(), ["out"])

    def test_errors_are_those_of_the_calls_or_name_what_is_not_supported(self):
        class OwnError(Exception):
            pass

        def fail(x):
            raise OwnError(x)

        OwnError.__qualname__, sys.modules["__main__"].OwnError = "OwnError", OwnError
        with block():
            with self.assertRaises(OwnError) as raised:
                Parallel(-1)([delayed(fail)(np.arange(2))])
            self.assertEqual(raised.exception.args[0].tolist(), [0, 1])
            self.assertIn("raise OwnError(x)", str(raised.exception.__cause__))
            with mock.patch.object(acme_js._joblib._parallel, "CALLS_MAX", 10):
                with block(output_dir="out"), self.assertRaisesRegex(ValueError, "at most 10"):
                    Parallel(-1)(map(delayed(abs), itertools.count()))
            endless = Parallel(-1, return_as="generator")(map(delayed(abs), itertools.count()))
            self.assertEqual(list(itertools.islice(endless, 3)), [0, 1, 2])
            with self.assertWarnsRegex(UserWarning, "cancelled"):
                endless.close()
            with self.assertRaises(ZeroDivisionError):
                Parallel(-1)(delayed(abs)(1 / x) for x in (0, 1))
            with self.assertRaisesRegex(TypeError, "give output_dir to parallel_config"):
                Parallel(-1, output_dir="out")([delayed(abs)(1)])
            output = np.memmap("output", mode="w+", shape=2)
            Parallel(-1)(delayed(np.put)(output, at, 1) for at in range(2))
            self.assertEqual(output.tolist(), [1, 1])
            shared = []
            Parallel(2, require="sharedmem")(delayed(shared.append)(1) for _ in range(2))
            self.assertEqual((shared, Parallel(-1)([delayed(abs)(-1)])), ([1, 1], [1]))
        with self.assertRaisesRegex(TypeError, "did you mean walltime"):
            block(wall_time=5)

    def test_a_repeated_block_computes_only_what_is_new(self):
        def script(inputs, batch_size=1, **options):
            Path("calls").write_text("")
            with block(output_dir="out", **options):
                for _ in range(2):
                    calls = (delayed(logged)(x, data) for x in inputs)
                    self.assertEqual(Parallel(-1, batch_size=batch_size)(calls), inputs)
                count = joblib.effective_n_jobs(-1)
            return sorted(read("calls").split()), count

        data = np.zeros(200_000)
        with contextlib.redirect_stderr(io.StringIO()) as output:
            calls, count = script([1, 2, 2], progress=True)
        self.assertEqual(calls, ["1", "1", "2", "2", "2", "2"])
        self.assertRegex(output.getvalue(), r"\Aacme: logged: 6/6 done \[.*\]\n\Z")
        self.assertEqual(len(list(Path("out/0").rglob("*.bin"))), 1)
        self.assertEqual(script([1, 2, 2], batch_size=2, n_workers=count + 3), ([], count))
        with self.assertRaisesRegex(acme_js.AcmeError, "1 new input.*update=True"):
            script([3, 1, 2, 2])
        with contextlib.redirect_stderr(io.StringIO()) as output:
            self.assertEqual(script([3, 1, 2, 2], update=True, progress=True)[0], ["3", "3"])
        self.assertRegex(output.getvalue(), r"8/8 done .*, 6 kept from before\n\Z")
        with self.assertWarnsRegex(UserWarning, "give n_jobs=-1"), block(output_dir="out"):
            Parallel()([delayed(abs)(1)])
