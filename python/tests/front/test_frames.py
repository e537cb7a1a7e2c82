"""The guide's readers for h5py and R get the data frames of a loop from the container alone."""

import contextlib
import dataclasses
import datetime
import decimal
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

import cloudpickle
import dateutil.tz
import h5py
import numpy as np
import pandas as pd
import polars as pl
import xarray as xr

import acme_js
from acme_js import ParallelMap, grid

cloudpickle.register_pickle_by_value(sys.modules[__name__])

GUIDE = (pathlib.Path(__file__).parents[3] / "docs/guide/results.md").read_text()
exec(re.search(r"^def read_frame.*?(?=^with )", GUIDE, re.S | re.M)[0], READERS := {"pd": pd})
read_frame = READERS["read_frame"]
R_READER = re.search(r"^library\(hdf5r\).*?(?=^f <- )", GUIDE, re.S | re.M)[0]
#: Prints each frame as CSV, with times in seconds.
R_PRINTER = """
arguments <- commandArgs(TRUE)
f <- H5File$new(arguments[1], "r")
text <- function(x) if (is.double(x)) sprintf("%.17g", as.numeric(x)) else as.character(x)
for (path in arguments[-1]) {
  write.csv(list2DF(lapply(read_frame(f[[path]]), text)), row.names = FALSE, na = "nan")
  cat("\\f")
}
cat(sprintf("%.0f", as.numeric(f[["seed"]]$read())))
"""


def all_types():
    times = pd.to_datetime(["2024-03-31 00:30:00.250", None, "1960-01-01 00:00:00.000"])
    columns = {
        "float": [0.1, np.nan, np.inf],
        "small": np.array([1, 2, 255], "u1"),
        "flag": [True, False, True],
        "text": ["ä b", None, "NA?"],
        "count": pd.array([1, None, -5], "Int64"),
        "maybe": pd.array([True, None, False], "boolean"),
        "dose": pd.Categorical(["low", None, "high"], ["low", "mid", "high"], ordered=True),
        "level": pd.Categorical([3, 1, None]),
        "day": times,
        "local": times.tz_localize("Europe/Berlin"),
        "wait": pd.to_timedelta([1.5, None, -60], unit="s"),
        "missing": [1, 2, 3],
    }
    index = pd.MultiIndex.from_arrays([["a", "a", "b"], [1, 2, 1]], names=["site", "visit"])
    return pd.DataFrame(columns).set_index(index)


def polars_types():
    local = pl.Series([0, None, 10**15]).cast(pl.Datetime("us", "Asia/Tokyo"))
    columns = {
        "count": [1, None, 3],
        "share": [0.5, None, 2.0],
        "flag": [True, None, False],
        "text": ["a", None, "ü"],
        "kind": pl.Series(["y", None, "x"], dtype=pl.Categorical),
        "day": [datetime.date(2024, 2, 29), None, datetime.date(1900, 1, 1)],
        "local": local,
        "wait": [datetime.timedelta(seconds=1.5), None, datetime.timedelta(days=-1)],
    }
    return pl.DataFrame(columns)


def as_pandas(value):
    if isinstance(value, pl.DataFrame):
        times = {one.name: one.dtype.is_temporal() for one in value}
        convert = {True: lambda one: pd.Series(one.to_list()), False: lambda one: one.to_list()}
        frame = pd.DataFrame({one.name: convert[times[one.name]](one) for one in value})
        dates = [one.name for one in value if one.dtype == pl.Date]
        return frame.assign(**{name: pd.to_datetime(frame[name]) for name in dates})
    return value.to_frame(value.name or "values") if isinstance(value, pd.Series) else value


def cells(frame):
    """Returns the columns with those of the index, and times as seconds."""

    def cell(one):
        if pd.isna(one):
            return None
        if isinstance(one, pd.Timestamp):
            return one.timestamp()
        return one.total_seconds() if isinstance(one, pd.Timedelta) else one

    flat = frame if isinstance(frame.index, pd.RangeIndex) else frame.reset_index()
    return {str(name): list(map(cell, column.tolist())) for name, column in flat.items()}


def like(text, wanted):
    """Converts what R has printed to the type of the wanted cell."""
    if text in ("nan", "NA", "NaN"):
        return None
    if isinstance(wanted, bool):
        return {"TRUE": True, "FALSE": False}[text]
    return text if isinstance(wanted, str) else float(text)


class InFolder(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.addClassCleanup(os.chdir, os.getcwd())
        os.chdir(folder.name)
        cls.addClassCleanup(acme_js.local_cluster_setup(1).close)

    def assert_read(self, container, wanted):
        """Compares the frames at the paths in ``wanted``, as both languages read them."""
        alone = shutil.copy(container, "alone.h5")
        wanted = {path: cells(as_pandas(frame)) for path, frame in wanted.items()}
        with h5py.File(alone) as file:
            seeds = file["seed"][:].tolist()
            for path, columns in wanted.items():
                found = cells(read_frame(file[path]))
                self.assertEqual(list(found.items()), list(columns.items()), path)
        probe = ["Rscript", "-e", "library(hdf5r)"]
        if not shutil.which("Rscript") or subprocess.run(probe, capture_output=True).returncode:
            print("R is not tried: it needs Rscript and hdf5r", file=sys.stderr)
            return
        pathlib.Path("read.r").write_text(R_READER + R_PRINTER)
        environment = {**os.environ, "LC_ALL": "C.UTF-8"}
        command = ["Rscript", "read.r", alone, *wanted]
        printed = subprocess.check_output(command, text=True, env=environment)
        *tables, seeds_in_r = printed.split("\f")
        self.assertEqual(list(map(int, seeds_in_r.split())), seeds)
        for (path, columns), table in zip(wanted.items(), tables, strict=True):
            texts = pd.read_csv(io.StringIO(table), dtype=str, keep_default_na=False)
            found = [(name, list(map(like, texts[name], columns[name]))) for name in texts]
            self.assertEqual(found, list(columns.items()), path)
            self.assertEqual(len(texts), len(next(iter(columns.values()))))


def computed(values, **options):
    pmap = ParallelMap(lambda at: values[at], range(len(values)), progress=False, **options)
    pmap.compute()
    return pmap


@dataclasses.dataclass
class Fit:
    table: pd.DataFrame
    curve: np.ndarray


class Frames(InFolder):
    def test_types_in_frames_that_differ(self):
        frame = all_types()
        long = pd.DataFrame({"x": np.arange(5000) / 7, "y": pd.array([1, None] * 2500)})
        series = pd.Series([1.5, 2], pd.date_range("2024", periods=2, tz="UTC", name="t"))
        values = [frame, frame[:0], frame[:1], polars_types(), polars_types()[:0], long, series]
        for pack in (False, True):
            pmap = computed(values, pack=pack)
            paths = [f"results/result_0/comp_{at}" for at in range(len(values))]
            self.assert_read(pmap.results_container, dict(zip(paths, values, strict=True)))
            pd.testing.assert_frame_equal(pmap.results[0], frame)
            self.assertTrue(pmap.results[3].equals(values[3]))
        with h5py.File(pmap.results_container) as file:
            found = read_frame(file[paths[0]])
            self.assertEqual(file.attrs["fields_left_out"], "[]")
        pd.testing.assert_frame_equal(found, frame, check_dtype=False, check_categorical=False)
        self.assertEqual(found["dose"].dtype, frame["dose"].dtype)
        self.assertEqual(found["local"].dtype, frame["local"].dtype)

    def test_times_with_a_fixed_offset(self):
        zones = [
            datetime.timezone(datetime.timedelta(hours=2), "CEST"),
            dateutil.tz.tzoffset(None, -3.5 * 3600),
            dateutil.tz.tzutc(),
            dateutil.tz.gettz("Asia/Tokyo"),
        ]
        times = [datetime.datetime(2024, 7, 1, 10, tzinfo=zone) for zone in zones]
        values = [pd.DataFrame({"at": [time]}) for time in times]
        container = computed(values).results_container
        paths = [f"results/result_0/comp_{at}" for at in range(len(values))]
        self.assert_read(container, dict(zip(paths, values, strict=True)))
        with h5py.File(container) as file:
            found = [read_frame(file[path])["at"][0].isoformat() for path in paths]
        self.assertEqual(found, [time.isoformat() for time in times])

    def test_nested_frames_and_what_is_beside_them(self):
        one, curve = pd.DataFrame({"x": [1, 2]}), np.arange(3.0)
        record = {"result_0": 7, "folds": [one, {"n": 2, "t": one}], "by": {1: one}}
        values = [record, (curve, one), [one], Fit(one, curve)]
        container = computed(values).results_container
        paths = ["folds.0/comp_0", "folds.1.t/comp_0", "by.1/comp_0", "result_1/comp_1"]
        paths += ["result_0/comp_2", "table/comp_3"]
        self.assert_read(container, {f"results/{path}": one for path in paths})
        with h5py.File(container) as file:
            results = file["results"]
            self.assertEqual((results["result_0/comp_0"][()], results["folds.1.n"][0]), (7, 2))
            self.assertEqual(results["result_0/comp_1"][:].tolist(), curve.tolist())
            self.assertEqual(results["curve"][3].tolist(), curve.tolist())
            self.assertNotIn("left_out", file)

    def test_labels_and_objects(self):
        labels = pd.DataFrame([range(6)], ["r"], ["a", "a", 0, "b/c", "", "index"])
        levels = pd.DataFrame({"g": [1], "x": [2.0]}).groupby("g").agg(["min", "max"])
        objects = {"list": [[1, 2]], "exact": [decimal.Decimal("0.10")], "nul": ["a\0"]}
        objects |= {"bin": pd.cut([1], [0, 2]), "big": [2**70], "none": pd.Categorical([None])}
        with h5py.File(computed([labels, levels, pd.DataFrame(objects)]).results_container) as file:
            first, second, third = (file[f"results/result_0/comp_{at}"] for at in range(3))
            self.assertEqual(list(first), ["acme_index", "a", "a_2", "0", "b_c", "_", "index"])
            found = [json.loads(one.attrs.get("label", f'"{name}"')) for name, one in first.items()]
            self.assertEqual(found, [None, *labels.columns])
            self.assertEqual(json.loads(second["x.max"].attrs["label"]), ["x", "max"])
            wanted = ["[1, 2]", "0.10", '"a\\u0000"', "(0, 2]", str(2**70), None]
            self.assertEqual([one for (one,) in cells(read_frame(third)).values()], wanted)

    def test_what_is_left_out_is_named(self):
        values = [{"x": 1}, {"model": object(), "t": pd.DataFrame({"a": [1], "b": [object()]})}]
        with contextlib.redirect_stderr(io.StringIO()) as printed:
            pmap = ParallelMap(lambda at: values[at], [0, 1], output_dir="left")
            pmap.compute()
        self.assertRegex(printed.getvalue(), r"model of call 1 \(in \S+_payload/\S+_1.pickle\)")
        with h5py.File(pmap.results_container) as file:
            self.assertEqual(file["left_out/field"].asstr()[:].tolist(), ["t.b", "model"])
            self.assertEqual(file["left_out/call"][:].tolist(), [1, 1])
            self.assertTrue(pathlib.Path("left", file["left_out/file"].asstr()[0]).exists())
            self.assertEqual(list(file["results/t/comp_1"]), ["a"])


class MissingIntegers(InFolder):
    def assert_masked(self, container, path, wanted):
        group, _, name = path.rpartition("/")
        for engine, options in (("h5netcdf", {"phony_dims": "sort"}), ("netcdf4", {})):
            with xr.open_dataset(container, group=group or None, engine=engine, **options) as data:
                np.testing.assert_array_equal(data[name].values, wanted)

    def test_of_failed_calls_and_shorter_results(self):
        for dtype in ("uint8", "int8", "int16", "uint32", "int32", "int64", "uint64"):
            with self.subTest(dtype):
                top = min(np.iinfo(dtype).max, 2**40)
                values = {0: np.array([0, top], dtype), 2: np.array([7], dtype)}
                options = {"result_shape": (None, np.inf), "result_dtype": dtype}
                pmap = ParallelMap(values.__getitem__, range(3), output_dir=dtype, **options)
                with contextlib.redirect_stderr(io.StringIO()):
                    pmap.compute(progress=False, on_error="continue")
                wanted = [[0, top], [np.nan, np.nan], [7, np.nan]]
                self.assert_masked(pmap.results_container, "result_0", wanted)
                # The container alone still gives back the type that the call returned.
                next(pathlib.Path(dtype).glob("*_payload/*_0.h5")).unlink()
                np.testing.assert_array_equal(pmap.results[0], values[0], strict=True)

    def test_in_a_linked_container(self):
        values = {0: np.array([0, 255], "u1")}
        options = {"result_shape": (None, 2), "result_dtype": "uint8", "container": "linked"}
        pmap = ParallelMap(values.__getitem__, range(2), **options)
        with contextlib.redirect_stderr(io.StringIO()):
            pmap.compute(progress=False, on_error="continue")
        with h5py.File(pmap.results_container) as file:
            data = file["result_0"]
            self.assertTrue(data.is_virtual)
            found = np.ma.masked_equal(data[:], data.attrs["_FillValue"])
        self.assertEqual(found.tolist(), [[0, 255], [None, None]])

    def test_in_fields_and_frames(self):
        counts = pd.DataFrame({"n": pd.array([0, None, 255], "UInt8")})
        pixels = np.array([0, 255], "u1")
        values = [{"id": 2**60, "some": pixels, "all": pixels, "t": counts}, {"all": pixels}]
        container = computed(values).results_container
        self.assert_masked(container, "results/id", [2**60, np.nan])
        self.assert_masked(container, "results/some", [[0, 255], [np.nan, np.nan]])
        self.assert_masked(container, "results/t/comp_0/n", [0, np.nan, 255])
        with xr.open_dataset(container, group="results") as data:
            self.assertEqual(data["all"].dtype, "uint8")


def regression(size, lag):
    import statsmodels.api as sm

    data = sm.datasets.macrodata.load_pandas().data[-size:]
    fit = sm.OLS(data["infl"], sm.add_constant(data[["unemp", "tbilrate"]])).fit()
    robust = fit.get_robustcov_results("HAC", maxlags=lag).summary2().tables[1]
    return {"params": fit.params, "robust": robust}


def forecast(size, lag):
    import statsmodels.api as sm

    series = sm.datasets.co2.load_pandas().data["co2"].resample("MS").mean()[:size]
    prediction = sm.tsa.AutoReg(series.ffill(), lag).fit().get_prediction(size, size + 5)
    return {"observed": series, "forecast": prediction.summary_frame()}


def classification(size, lag):
    from sklearn import datasets, metrics, tree

    x, y = datasets.load_wine(return_X_y=True, as_frame=True)
    model = tree.DecisionTreeClassifier(max_depth=lag, random_state=size).fit(x[::2], y[::2])
    report = metrics.classification_report(y, model.predict(x), output_dict=True, zero_division=0)
    return {"report": pd.DataFrame(report).T}


def grouping(size, lag):
    from scipy import stats
    from sklearn import datasets

    iris = datasets.load_iris(as_frame=True).frame[:size]
    width = pd.qcut(iris["sepal width (cm)"], lag + 1, [f"q{at}" for at in range(lag + 1)])
    groups = iris.groupby(["target", width], observed=False)["petal length (cm)"]
    return {"means": groups.agg(["count", "mean", stats.iqr])}


def panel(size, lag):
    import statsmodels.api as sm

    data = pl.DataFrame(sm.datasets.grunfeld.load_pandas().data[:size].to_dict("list"))
    change = pl.col("invest").diff(lag).over("firm")
    day = pl.date(pl.col("year").cast(pl.Int32), 1, 1)
    firm = pl.col("firm").cast(pl.Categorical)
    return {"changes": data.select(firm, day=day, change=change, rose=change > 0)}


class Analyses(InFolder):
    def test_they_equal_the_loop_after_a_widened_grid(self):
        for analysis in (regression, forecast, classification, grouping, panel):
            with self.subTest(analysis.__name__):
                for lags in ([2], [1, 2, 3]):
                    inputs = grid(size=[60, 120], lag=lags)
                    pmap = ParallelMap(analysis, inputs, output_dir=analysis.__name__)
                    pmap.compute(update=True, progress=False)
                table = pmap.table().reset_index()
                wanted = {
                    f"results/{field}/comp_{row['position']}": frame
                    for _, row in table.iterrows()
                    for field, frame in analysis(row["size"], row["lag"]).items()
                }
                self.assert_read(pmap.results_container, wanted)
                with h5py.File(pmap.results_container) as file:
                    self.assertEqual(file["seed"][:].tolist(), table["seed"].tolist())
                    self.assertEqual(file["call"][:].tolist(), [2, 0, 3, 4, 1, 5])

    def test_scipy_results_have_the_fields_beside_their_members(self):
        from scipy import stats

        def line(y):
            return stats.linregress([1, 2, 3, 4], [1, 2, y, 5])

        def comparison(y):
            return {"t": stats.ttest_ind([1, 2, 3, 4], [1, 2, y, 5], equal_var=False)}

        for function, column, wanted in (
            (line, "intercept_stderr", line(7).intercept_stderr),
            (comparison, "t.df", comparison(7)["t"].df),
        ):
            pmap = ParallelMap(function, [7], output_dir=function.__name__)
            pmap.compute(progress=False)
            self.assertEqual(pmap.table()[column].tolist(), [wanted])
