"""``to_xarray()`` equals what a loop fills, or says why it cannot. CI runs the class ``Quick``."""

import base64
import collections
import dataclasses
import json
import os
import pathlib
import subprocess
import sys
import tempfile
import time
import tracemalloc
import unittest
import warnings
import zlib
from unittest import mock

import cloudpickle
import numpy as np
import pandas as pd
import xarray as xr
from numpy.testing import assert_array_equal

import acme_js
from acme_js import AcmeError, ParallelMap, each, grid, open_run, shared
from acme_js._node import acme_command
from acme_js._results._stacks import Memory
from acme_js._serve._connection import Connection

cloudpickle.register_pickle_by_value(sys.modules[__name__])

NAN = float("nan")
REPOSITORY = pathlib.Path(__file__).resolve().parents[3]
Fit = collections.namedtuple("Fit", "loss weights")


@dataclasses.dataclass
class Adam:
    rate: float


class Sgd(Adam):
    pass


class Model:
    def __init__(self, depth):
        self.depth = depth


def acme(*words):
    subprocess.run([*acme_command(), *words], capture_output=True, check=True)


def computed(function, *args, **options):
    options.setdefault("output_dir", tempfile.mkdtemp(dir="."))
    pmap = ParallelMap(function, *args, **options, local=True, n_workers=1, progress=False)
    pmap.compute(on_error="continue", verbose=False, reuse_processes=True)
    return pmap


def returning(*values, **options):
    """A map whose calls return the values, or fail for ``...``."""

    def pick(x, values):
        if values[x] is ...:
            raise ValueError("no result")
        return values[x]

    return computed(pick, each(range(len(values))), shared(values), **options)


def curve(times=(0.0, 0.5), coords=None, **attrs):
    return xr.DataArray([1.0, 2.0], {"time": list(times), **(coords or {})}, ["time"], attrs=attrs)


class InFolder(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.addClassCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        cls.addClassCleanup(acme_js.cluster_cleanup)

    def setUp(self):
        warnings.filterwarnings("ignore", ".*their results are NaN")

    def assert_values(self, data, **wanted):
        """Compares reprs, which tell 1, 1.0 and True apart."""
        found = {name: data[name].values.tolist() for name in wanted}
        self.assertEqual(repr(found), repr(wanted))

    def assert_refused(self, pmap, code, pattern):
        with self.assertRaisesRegex(AcmeError, pattern) as raised:
            pmap.to_xarray()
        self.assertEqual(raised.exception.code, code)


class Quick(InFolder):
    def test_a_grid_with_a_failure_equals_a_loop(self):
        def simulate(seed, rate, kind, scale):
            if (rate, kind, seed) == (0.1, "b", 1):
                raise ValueError("diverged")
            return {"loss": rate * scale + seed + ord(kind), "curve": np.arange(4) * rate + seed}

        axes = {"rate": [0.5, 0.1], "kind": ["b", "a"], "seed": [0, 1, 2]}
        loss, curves = np.full((2, 2, 3), NAN), np.full((2, 2, 3, 4), NAN)
        for at in np.ndindex(2, 2, 3):
            if at != (1, 0, 1):
                arguments = {name: axes[name][k] for name, k in zip(axes, at, strict=True)}
                loss[at], curves[at] = simulate(**arguments, scale=10).values()
        dims = list(axes)
        wanted = xr.Dataset({"loss": (dims, loss), "curve": ([*dims, "curve_dim_0"], curves)}, axes)
        pmap = computed(simulate, grid(axes), scale=10)
        with self.assertWarnsRegex(UserWarning, "12 calls include 1 failed"):
            data = pmap.to_xarray()
        xr.testing.assert_identical(data.reset_coords(drop=True), wanted)
        xr.testing.assert_identical(open_run(pmap.run.folder).to_xarray(), data)
        self.assert_values(data.sel(rate=0.1, kind="b", seed=1), status="failed", call=7, scale=10)

    def test_a_grid_that_was_widened_reordered_and_narrowed(self):
        def add(a, b):
            return a + b

        first = computed(add, grid(a=[10, 20], b=[1, 2]), output_dir="sums")
        computed(add, grid(b=[3, 2, 1], a=[30, 10]), output_dir="sums", update=True)
        data = open_run("sums").to_xarray()
        self.assert_values(data, b=[3, 2, 1], a=[30, 10], result_0=[[33, 13], [32, 12], [31, 11]])
        self.assert_values(data.sel(a=10, b=2), call=3, task_id=1)
        self.assert_refused(first, "NO_RUN", "another map has since updated")

    def test_inputs_that_are_no_grid_lie_along_call(self):
        data = computed(lambda a, b: a * b, [1, 1, 2], [3, 4, 3]).to_xarray()
        self.assertEqual(dict(data.sizes), {"call": 3})
        self.assert_values(data, a=[1, 1, 2], b=[3, 4, 3], result_0=[3, 4, 6])

    def test_labels_are_kept(self):
        data = returning(curve(units="mV"), ..., curve(units="mV")).to_xarray()
        self.assertEqual((data.result_0.dims, data.result_0.units), (("x", "time"), "mV"))
        self.assert_values(data, time=[0.0, 0.5], result_0=[[1.0, 2.0], [NAN, NAN], [1.0, 2.0]])

    def test_unequal_shapes_are_refused_and_can_be_left_out(self):
        pmap = returning({"loss": 1, "steps": [1]}, {"loss": 2, "steps": [1, 2]})
        self.assert_refused(pmap, "RESULT_SHAPE", r"steps has .*\(1,\) in call 0.*\(2,\) in call 1")
        self.assertEqual(list(pmap.to_xarray("loss")), ["loss"])
        with self.assertRaisesRegex(ValueError, "no call has a result los: choose from loss, st"):
            pmap.to_xarray("los")

    def test_the_absence_of_xarray_is_named(self):
        with mock.patch.dict(sys.modules, xarray=None):
            with self.assertRaisesRegex(ModuleNotFoundError, r"to_xarray\(\) needs xarray"):
                acme_js.Run(".", None).to_xarray()


class Inputs(InFolder):
    def test_repeated_inputs(self):
        data = computed(lambda a, b: a + b, grid(a=[1, 1], b=[0, 2])).to_xarray()
        self.assert_values(data, call=[0, 1, 2, 3], a=[1, 1, 1, 1], result_0=[1, 3, 1, 3])
        data = computed(lambda a: a, 5, n_inputs=2).to_xarray()
        self.assert_values(data, call=[0, 1], a=5, result_0=[5, 5])

    def test_an_input_with_one_value_is_a_dimension(self):
        data = computed(lambda a, b: a + b, grid(a=[1], b=[0, 2])).to_xarray()
        self.assert_values(data.sel(a=1), result_0=[1, 3])
        self.assertEqual(computed(lambda a: a, [4]).to_xarray().result_0.dims, ("a",))

    def test_inputs_that_look_alike(self):
        cases = [
            ([1, 1.0, True], ["1", "1.0", "True"]),
            ([0.0, -0.0], ["0.0", "-0.0"]),
            ([None, 2, 0.5], [None, 2, 0.5]),
            ([None, "l1"], [None, "l1"]),
            ([2**60, 2**60 + 1, 0.5], [2**60, 2**60 + 1, 0.5]),
            ([(8,), (8, 8)], ["[8]", "[8, 8]"]),
            ([Model(1), Model(2)], ["Model(depth=1)", "Model(depth=2)"]),
            (["a", pathlib.Path("a")], ["x='a', x_type='str'", "x='a', x_type='PosixPath'"]),
        ]
        for values, labels in cases:
            with self.subTest(values):
                pmap = computed(lambda x, y: repr(getattr(x, "depth", x)), grid(x=values, y=[0, 1]))
                data = pmap.to_xarray()
                self.assert_values(data, x=labels)
                for value, label in zip(values, labels, strict=True):
                    wanted = repr(getattr(value, "depth", value))
                    self.assert_values(data.sel(x=label, y=1), result_0=wanted)

    def test_an_argument_whose_fields_are_no_grid_is_one_dimension(self):
        steps = [Adam(0.1), Sgd(0.1), Adam(0.2)]
        data = computed(lambda step, y: step.rate + y, grid(step=steps, y=[0, 1])).to_xarray()
        self.assertEqual((data.result_0.dims, data.rate.dims), (("step", "y"), ("step",)))
        self.assert_values(data, step_type=["Adam", "Sgd", "Adam"])
        self.assert_values(data.sel(y=0), result_0=[0.1, 0.1, 0.2])

    def test_a_shuffled_frame_with_inputs_that_follow_from_others(self):
        rows = [(a > 2, f"{a}-{b}", a, b) for a in (1, 2, 3, 4) for b in (10, 20)]
        frame = pd.DataFrame(rows, columns=["big", "file", "a", "b"]).sample(frac=1, random_state=1)
        data = computed(lambda big, file, a, b: a + b, each(frame)).to_xarray()
        self.assertEqual((set(data.dims), data.big.dims), ({"a", "b"}, ("a",)))
        for index, (big, file, a, b) in enumerate(rows):
            self.assert_values(data.sel(a=a, b=b), result_0=a + b, big=big, file=file, index=index)

    def test_outdated_results_are_not_shown(self):
        def first(x):
            return x

        def second(x):
            return 10 // x

        second.__name__ = "first"
        computed(first, [0, 1], output_dir="edited")
        data = computed(second, [0, 1], output_dir="edited", update=True).to_xarray()
        self.assert_values(data, result_0=[NAN, 10.0])


class Values(InFolder):
    def test_a_data_array_keeps_its_name(self):
        data = computed(lambda a: xr.DataArray([a, 0], dims="t", name="v"), [1, 2]).to_xarray("v")
        self.assert_values(data, v=[[1, 0], [2, 0]])

    def test_types_beside_a_failed_call(self):
        day = np.datetime64("2020-01-02", "s")
        row = {"big": 2**53 + 1, "huge": 2**70, "n": 3, "ok": True, "text": "a", "z": 1j}
        row |= {"ids": np.array([2**62 + 1]), "mixed": [2**60 + 1, 0.5], "none": None, "day": day}
        data = returning(row, ...).to_xarray()
        self.assert_values(data, big=[2**53 + 1, NAN], huge=[2**70, NAN], n=[3.0, NAN])
        self.assert_values(data, ok=[1.0, NAN], text=["a", NAN], z=[1j, complex(NAN)])
        self.assert_values(data, ids=[[2**62 + 1], [NAN]], none=[NAN, NAN])
        self.assert_values(data.isel(x=0), mixed=[2**60 + 1, 0.5])
        assert_array_equal(data.day, np.array([day, "NaT"], day.dtype))

    def test_types_that_differ_between_calls(self):
        names = ("n", "big", "late", "text", "ok", "gap", "small")
        rows = [(1, 2**53 + 1, 0.5, "a", True, 1, np.float32(0.5))]
        rows.append((0.5, 0.5, 2**53 + 1, "longer", False, None, 0.1))
        data = returning(*(dict(zip(names, row, strict=True)) for row in rows)).to_xarray()
        self.assert_values(data, n=[1.0, 0.5], big=[2**53 + 1, 0.5], late=[0.5, 2**53 + 1])
        self.assert_values(data, text=["a", "longer"], ok=[True, False], gap=[1.0, NAN])
        self.assert_values(data, small=[0.5, 0.1])

    def test_names_are_those_of_the_table(self):
        cases = [
            ((1, 2.5), {"result_0": 1, "result_1": 2.5}),
            (["a", 2], {"result_0": "a", "result_1": 2}),
            (Fit(1.5, 2), {"loss": 1.5, "weights": 2}),
            ({"fit": {"a": 1}, "fit.a": 2, "f": {0: 3}}, {"fit.a_2": 1, "fit.a": 2, "f.0": 3}),
            (Adam(0.5), {"rate": 0.5}),
            (pd.Series({"a": 1.5, "b": 2.5}), {"a": 1.5, "b": 2.5}),
            ({"x": 7, "status": "ok"}, {"result_x": 7, "result_status": "ok"}),
        ]
        for value, wanted in cases:
            with self.subTest(value):
                pmap = returning(value)
                data = pmap.to_xarray()
                self.assertEqual(list(data), list(wanted))
                self.assertLessEqual({*data, *data.dims}, set(pmap.table()))
                self.assert_values(data.squeeze(), **wanted)

    def test_arrays_in_records(self):
        masked = np.ma.array([1, 2], mask=[False, True])
        data = returning({"x": [1, 2], "fit": Fit(1, [[1, 2], [3, 4]]), "m": masked}).to_xarray()
        self.assert_values(data, x=[0], result_x=[[1, 2]], m=[[1.0, NAN]])
        self.assert_values(data, **{"fit.weights": [[[1, 2], [3, 4]]]})

    def test_frames_and_datasets(self):
        frame = pd.DataFrame({"a": [1, 2], "b": ["u", "v"]}, pd.Index([5, 6], name="step"))
        data = returning(frame, frame.assign(a=[3, 4])).to_xarray()
        self.assert_values(data, step=[5, 6], a=[[1, 2], [3, 4]], b=[["u", "v"]] * 2)
        shifted = returning(frame, frame.set_axis(frame.index + 1))
        self.assert_refused(shifted, "RESULT_SHAPE", "coordinate step differs")
        one = xr.Dataset({"v": curve(units="mV"), "n": 3}, {"band": ["a"]}, {"site": "lab"})
        one.time.attrs["units"] = "s"
        data = returning(one, one).to_xarray().isel(x=1)
        xr.testing.assert_identical(data.drop_vars(["x", "call", "status", "values"]), one)

    def test_labels_that_differ_between_calls(self):
        pmap = returning(curve(), curve([0.5, 0.0]))
        self.assert_refused(pmap, "RESULT_SHAPE", "time differs between the calls 0 and 1")
        pmap = returning(curve(), curve().drop_vars("time"))
        self.assert_refused(pmap, "RESULT_SHAPE", r"with the coordinates \['time'\] in call 0")
        pmap = returning({"a": curve(), "b": curve([1.0, 2.0])})
        self.assert_refused(pmap, "RESULT_SHAPE", "different coordinates time")
        pmap = returning(curve(units="mV"), curve(units="V"))
        self.assert_refused(pmap, "RESULT_VALUE", "units 'V' in call 1, but had 'mV'")
        pmap = returning(*(curve(coords={"day": k, "x": 9}, site="a", k=k) for k in (1, 1, 2)))
        with self.assertWarnsRegex(UserWarning, r"differ between calls and are left out \(k\)"):
            data = pmap.to_xarray()
        self.assert_values(data, day=[1, 1, 2], x=[0, 1, 2], result_x=9)
        self.assertEqual(data.result_0.attrs, {"site": "a"})

    def test_a_shared_argument_leaves_its_name_to_an_axis(self):
        data = computed(lambda x, time: curve(time), [1, 2], shared([3.0, 4.0])).to_xarray()
        self.assert_values(data, time=[3.0, 4.0], input_time="[3.0, 4.0]")

    def test_what_is_no_array_is_refused(self):
        pmap = returning({"loss": 1, "model": Model(1)})
        self.assert_refused(pmap, "RESULT_VALUE", "model of call 0 .* Model.*name any other")
        self.assert_values(pmap.to_xarray("loss"), loss=[1])
        self.assert_refused(returning({"a": [[1], [1, 2]]}), "RESULT_VALUE", "unequal shapes")

    def test_no_call_has_a_result(self):
        data = returning(..., ...).to_xarray()
        self.assertEqual((list(data), data.status.values.tolist()), ([], ["failed"] * 2))


class Storage(InFolder):
    def test_all_kinds_of_files(self):
        for option in ("pack", "write_pickle", "single_file", "cleanup_payload"):
            with self.subTest(option):
                pmap = returning((1, np.arange(2)), ..., (2, np.ones(2)), **{option: True})
                data = pmap.to_xarray()
                self.assert_values(data, result_0=[1.0, NAN, 2.0])
                self.assert_values(data, result_1=[[0.0, 1.0], [NAN, NAN], [1.0, 1.0]])

    def test_result_shape_with_names_and_units(self):
        options = {"result_dims": ["row", "trial", "column"], "units": "mV"}
        square = np.arange(4.0).reshape(2, 2)
        for more in ({}, {"single_file": True}, {"pack": True}):
            with self.subTest(more):
                values = [(square, 1), (square.ravel(), 2), (xr.DataArray(square), 3)]
                pmap = returning(*values, result_shape=(2, None, 2), **options, **more)
                data = pmap.to_xarray()
                self.assertEqual(data.result_0.dims, ("x", "row", "column"))
                self.assertEqual(data.result_0.attrs, {"units": "mV"})
                self.assert_values(data, result_0=[square.tolist()] * 3, result_1=[1, 2, 3])

    def test_a_length_that_varies_is_padded(self):
        for more in ({}, {"single_file": True}):
            with self.subTest(more):
                data = returning([1.0], np.ones(2), result_shape=(None, np.inf), **more).to_xarray()
                self.assertEqual(data.result_0.dims, ("x", "dim_1"))
                self.assert_values(data, result_0=[[1.0, NAN], [1.0, 1.0]])

    def test_results_in_memory_are_refused(self):
        pmap = returning(1, write_worker_results=False)
        self.assert_refused(pmap, "NO_RUN", "write_worker_results=True")

    def test_a_run_that_is_still_going(self):
        def wait(x, gate):
            while x == 2 and not os.path.exists(gate):
                time.sleep(0.05)
            return x

        gate = pathlib.Path("gate").absolute()
        pmap = ParallelMap(wait, [1, 2], str(gate), output_dir="going", local=True, n_workers=1)
        run = pmap.detach(progress=False)
        self.addCleanup(run.cancel)
        deadline = time.monotonic() + 60
        while run.describe()["done"] == 0 and time.monotonic() < deadline:
            time.sleep(0.1)
        self.assert_values(run.to_xarray(), result_0=[1.0, NAN], status=["done", "missing"])
        gate.touch()
        self.assert_values(run.wait().to_xarray(), result_0=[1, 2])

    @unittest.skipUnless(os.getuid() == 0, "only root can give files away")
    def test_the_pickles_of_another_user_need_trust(self):
        arrays, records = returning(np.ones(1)).run.folder, returning({"a": 1}).run.folder
        subprocess.run(["chown", "-R", "nobody", arrays, records], check=True)
        self.assert_values(open_run(arrays).to_xarray(), result_0=[[1.0]])
        self.assert_refused(open_run(records), "OTHER_USERS_RUN", "trust=True")
        self.assert_values(open_run(records, trust=True).to_xarray(), a=[1])


class Size(InFolder):
    def test_results_are_held_once(self):
        pmap = computed(lambda a, b: np.full(2**17, a + b / 2), grid(a=range(20), b=range(10)))
        tracemalloc.start()
        self.addCleanup(tracemalloc.stop)
        data = pmap.to_xarray()
        self.assertLess(tracemalloc.get_traced_memory()[1], 1.5 * data.result_0.nbytes)
        self.assertEqual(data.result_0.sel(a=7, b=3).mean(), 8.5)

    def test_failures_cause_no_further_requests(self):
        pmap = returning(*[1, ...] * 20)
        with mock.patch.object(Connection, "ask", autospec=True, side_effect=Connection.ask) as ask:
            self.assert_values(pmap.to_xarray(), result_0=[1.0, NAN] * 20)
        self.assertEqual([one.args[1]["op"] for one in ask.call_args_list].count("values"), 1)

    def test_a_size_beyond_the_memory_is_refused(self):
        def first(x):
            image = np.zeros(10**6) if x == 0 else None
            return {"loss": x, "a": image, "b": image}

        pmap = computed(first, range(200), pack=True)
        # A cgroup's limit, which each of the two variables alone would keep.
        with mock.patch("acme_js._results._xarray.Memory", lambda _: Memory(3 * 10**9)):
            self.assert_refused(pmap, "LIMIT_EXCEEDED", "with b, the dataset needs 3.20 GB")
            self.assert_values(pmap.to_xarray("loss"), loss=list(range(200)))


class OtherOrigins(InFolder):
    OPTIONS = ("--grid", "-i", "a=1,2", "-i", "b=0.5,3", "--local", "-w", "1")

    def test_functions_and_programs_from_the_shell(self):
        pathlib.Path("f.py").write_text("def f(a, b): return {'sum': a + b, 'both': [a, b]}")
        script = "export const f = ({ a, b }) => ({ sum: a + b, both: Float64Array.of(a, b) });"
        pathlib.Path("f.mjs").write_text(script)
        for kind in ("py", "mjs"):
            with self.subTest(kind):
                acme("map", f"f.{kind}#f", *self.OPTIONS, "-o", kind)
                data = open_run(kind).to_xarray()
                self.assert_values(data, a=[1, 2], sum=[[1.5, 4.0], [2.5, 5.0]])
                self.assert_values(data.sel(a=2, b=3), both=[2.0, 3.0])
        program = ("--command", "echo {a} {b}", "--reads", "numbers")
        acme("map", *program, *self.OPTIONS, "-o", "program")
        data = open_run("program").to_xarray()
        self.assert_values(data.sel(a="2", b="3"), result_0=[2.0, 3.0])

    def test_a_map_from_javascript(self):
        node, command = acme_command()[0], pathlib.Path(acme_command()[-1])
        package = command.resolve().parents[1]
        pathlib.Path("node_modules/@acme").mkdir(parents=True)
        pathlib.Path("node_modules/@acme/acme").symlink_to(package)
        pathlib.Path("map.mjs").write_text(
            """import { ParallelMap, grid } from "@acme/acme";
            const f = ({ a, b }) => Float64Array.of(a, b, a * b, 0);
            await new ParallelMap(f, grid({ a: [1, 2], b: [3, 4] })).compute({
              outputDir: "js", local: true, nWorkers: 1,
              resultShape: [null, 2, 2], resultDims: ["call", "y", "x"], units: "m",
            });"""
        )
        subprocess.run([node, "map.mjs"], check=True, capture_output=True)
        data = open_run("js").to_xarray()
        self.assertEqual((data.result_0.dims, data.result_0.units), (("a", "b", "y", "x"), "m"))
        self.assert_values(data.sel(a=2, b=3), result_0=[[2.0, 3.0], [6.0, 0.0]])

    def test_the_folders_of_earlier_releases(self):
        stored = REPOSITORY / "e2e/src/rerun/fixtures/earlier-releases.json.br"
        unpack = "process.stdout.write(zlib.brotliDecompressSync(fs.readFileSync(process.argv[1])))"
        projects = json.loads(subprocess.check_output([acme_command()[0], "-e", unpack, stored]))
        for name, files in projects.items():
            for path, content in files.items():
                pathlib.Path(name, path).parent.mkdir(parents=True, exist_ok=True)
                pathlib.Path(name, path).write_bytes(base64.b64decode(content))
            with self.subTest(name):
                last = NAN if "failed" in name or "killed" in name else 30
                [values] = open_run(f"{name}/out").to_xarray().values()
                assert_array_equal(values.squeeze(), [10, 20, last])

    def test_the_stacked_results_of_an_earlier_release(self):
        stored = REPOSITORY / "packages/map/src/fixtures/earlier-runs.json"
        for path, content in json.loads(stored.read_text()).items():
            pathlib.Path("three", path).parent.mkdir(parents=True, exist_ok=True)
            pathlib.Path("three", path).write_bytes(zlib.decompress(base64.b64decode(content), -15))
        run = open_run("three", "score")
        wanted = [[NAN, NAN] if at == 2 else run.results[at][0] for at in range(4)]
        assert_array_equal(run.to_xarray("result_0").result_0, wanted)

    def test_the_maps_of_earlier_python_packages(self):
        for release in ("0.3.0", "0.4.0"):
            archive = pathlib.Path(__file__).with_name(f"project-{release}.tar.xz")
            os.mkdir(release)
            subprocess.run(["tar", "xf", archive, "--no-same-owner"], cwd=release, check=True)
        self.assert_values(open_run("0.4.0/size").to_xarray(), result_0=[14.0, 19.0, NAN])
        if sys.version_info[:2] == (3, 11):
            # Its results are instances of a plain class, with bytecode of that Python.
            self.assert_refused(open_run("0.3.0/out"), "RESULT_VALUE", "result_0 of call 0 .* Fit")
