"""How arguments are spread over calls, and which options are taken. Starts no process."""

import pathlib
import unittest

import numpy as np
import pandas as pd

import acme_js
from acme_js import ParallelMap, each, grid, shared
from acme_js._arguments import Calls
from acme_js._options import for_node

WINDOW = np.ones(2)


def same(x, y=None):
    return x, y


def values(function, *args, **keywords):
    """What the calls return, when they are made here."""
    return ParallelMap(function, *args, **keywords).compute(debug=True)


class AcmesRules(unittest.TestCase):
    def test_too_many_calls_are_refused_before_they_are_listed(self):
        makers = (
            lambda: grid(x=range(10**5), y=range(10**5)),
            lambda: each(range(10**30)),
            lambda: ParallelMap(same, range(10**12)),
        )
        for make in makers:
            self.assertRaisesRegex(ValueError, "calls, more than 10?,000,000", make)

    def test_lists_tuples_ranges_and_vectors_are_spread(self):
        for spread in ([0, 1], (0, 1), range(2), np.arange(2), np.arange(2).reshape(2, 1)):
            with self.subTest(spread):
                self.assertEqual(values(same, spread, y=spread), [(0, 0), (1, 1)])

    def test_other_values_are_shared(self):
        others = "ab", {"a": 1, "b": 2}, {1, 2}, np.eye(2), np.ones((1, 2)), pd.Series([1, 2]), abs
        for whole in others:
            with self.subTest(whole):
                got = [repr(y) for _, y in values(same, [0, 1], whole)]
                self.assertEqual(got, [repr(whole)] * 2)

    def test_n_inputs_selects_among_lengths_or_repeats(self):
        self.assertEqual(values(same, [1, 2], [3], n_inputs=2), [(1, [3]), (2, [3])])
        self.assertEqual(values(same, [1], range(2), n_inputs=1), [(1, [0, 1])])
        self.assertEqual(values(same, [1], 2, n_inputs=2), [([1], 2)] * 2)

    def test_a_value_like_its_default_does_not_count(self):
        def smooth(x, band=(8, 12), window=WINDOW):
            return x, band, window.size

        self.assertEqual(values(smooth, [1], band=[4, 7]), [(1, [4, 7], 2)])
        self.assertEqual([one[2] for one in values(smooth, [1, 2, 3], window=np.ones(3))], [3] * 3)

    def test_positional_arguments_go_to_the_parameters_that_are_not_named(self):
        self.assertEqual(values(lambda a, b, c: (a, b, c), [3], b=2, a=1), [(1, 2, 3)])

    def test_a_function_with_task_id_gets_its_number_only_without_files(self):
        def number(x, taskID=None):
            return taskID

        self.assertEqual(values(number, [5, 6], write_worker_results=False), [0, 1])
        self.assertEqual(values(number, [5, 6]), [None, None])
        self.assertEqual(values(lambda taskID: taskID, [5, 6], write_worker_results=False), [5, 6])

    def test_refusals_name_the_cause(self):
        for args, keywords, text in [
            (([1, 2], [1, 2, 3]), {}, "x has 2 entries, y has 3 entries: give n_inputs"),
            ((1, 2), {}, "no argument is a list"),
            (([1, 2],), {"n_inputs": 3}, "n_inputs is 3, and x has 2 entries"),
            ((1,), {"n_inputs": 2.5}, "n_inputs is 2.5"),
            ((), {"y": [1]}, "missing a required argument: 'x'"),
            (([1], 2, 3), {}, "too many positional arguments"),
            (([1],), {"n_worker": 2}, "no n_worker: did you mean n_workers"),
        ]:
            with self.subTest(text), self.assertRaisesRegex((TypeError, ValueError), text):
                ParallelMap(same, *args, **keywords)


class Markers(unittest.TestCase):
    def test_each_and_shared_overrule_the_type(self):
        self.assertEqual(values(same, each("ab"), shared([1, 2])), [("a", [1, 2]), ("b", [1, 2])])
        self.assertEqual(values(same, [1], shared(range(2))), [(1, range(2))])
        self.assertEqual(values(np.sum, each(np.ones((2, 3)))), [3, 3])

    def test_beside_each_a_list_is_shared_unless_it_could_be_meant_to_be_spread(self):
        self.assertEqual(values(same, each([1]), [2, 3]), [(1, [2, 3])])
        with self.assertRaisesRegex(ValueError, r"each\(y\).*shared\(y\)"):
            ParallelMap(same, each([1, 2]), [3, 4])

    def test_a_grid_has_every_combination(self):
        wanted = [(1, "a"), (1, "b"), (2, "a"), (2, "b")]
        named = {"x": [1, 2], "y": ["a", "b"]}
        for combinations in (grid(*named.values()), grid(**named), grid(named)):
            self.assertEqual(values(same, combinations), wanted)

    def test_a_data_frame_gives_each_call_a_row_with_the_types_of_its_columns(self):
        frame = pd.DataFrame({"y": [0.5, 1.0], "x": [1, 2]})
        self.assertEqual(repr(values(same, each(frame))), "[(1, 0.5), (2, 1.0)]")

    def test_a_function_without_such_parameters_gets_the_row_as_a_dict(self):
        self.assertEqual(values(same, each(pd.DataFrame({"a": [1]}))), [({"a": 1}, None)])
        self.assertEqual(values(same, 0, y=grid(a=[1], b=[2])), [(0, {"a": 1, "b": 2})])

    def test_contradictions_are_refused(self):
        with self.assertRaisesRegex(ValueError, "x has 1 entries, y has 2 entries"):
            ParallelMap(same, each([1]), each([1, 2]))
        with self.assertRaisesRegex(TypeError, "x is given twice"):
            ParallelMap(same, grid(x=[1]), x=2)
        self.assertRaisesRegex(TypeError, "all by name or all by position", grid, [1], y=[2])


class Options(unittest.TestCase):
    def test_a_parameter_takes_precedence_over_our_options_but_not_over_acmes(self):
        def simulate(seed, verbose="own"):
            return seed, verbose

        self.assertEqual(values(simulate, seed=[7], verbose=False), [(7, "own")])

    def test_they_get_the_names_and_units_of_node(self):
        given = {"n_workers": "auto", "logfile": None, "single_file": True, "update": True}
        given |= {"result_shape": (None, np.inf), "time_limit": 2, "mem_per_call": lambda x: x * 10}
        self.assertEqual(
            for_node(given, Calls(same, [[1, 2]], {}, "auto")),
            {"output": "single", "resume": {"update": True}, "timeLimitMs": 2000}
            | {"resultShape": [None, "inf"], "resultDtype": "float64"}
            | {"memPerCall": {"values": [10, 20]}},
        )

    def test_wrong_ones_are_refused_by_name_before_any_call(self):
        for options in [
            {"write_worker_results": "no"},
            {"single_file": 1},
            {"output_dir": 3},
            {"result_shape": (2, 2)},
            {"result_shape": (None, np.inf), "write_worker_results": False},
        ]:
            refused = self.assertRaisesRegex((TypeError, ValueError), next(iter(options)))
            with self.subTest(options):
                with refused:
                    ParallelMap(same, [1], **options)
                with refused:
                    ParallelMap(same, [1], output_dir=pathlib.Path("out")).compute(**options)
        with self.assertRaisesRegex(ValueError, "single_file and write_pickle contradict"):
            for_node({"single_file": True, "write_pickle": True})

    def test_config_has_the_settings_and_is_read_only(self):
        config = ParallelMap(same, [1, 2], output_dir="out", result_shape=(3, None)).config
        self.assertEqual(config.output_dir, str(pathlib.Path("out").absolute()))
        self.assertEqual((config.n_calls, config.result_shape, config.stacking_dim), (2, (3, 2), 1))
        with self.assertRaisesRegex(AttributeError, "n_workers"):
            config.n_workers = 4

    def test_what_only_acme_has_is_refused_by_name(self):
        for name, value in [("scheduler_options", {}), ("start_client", False)]:
            self.assertRaisesRegex(TypeError, name, acme_js.slurm_cluster_setup, **{name: value})

    def test_importing_all_names_leaves_map_usable(self):
        self.assertEqual(list(acme_js.map(pow, [2], [3])), [8])
