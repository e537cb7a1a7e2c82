"""What notebooks can hold from Python 3.14 and 3.15 on. Cells are texts, for older parsers."""

import sys
import unittest

from test_maps import setUpModule  # noqa: F401
from test_surroundings import InNotebook, write

from _acme.pickling import definitions
from acme_js import MapError


class Cells(InNotebook):
    def assert_like_loop(self, *inputs: object) -> None:
        """Also checks that running the loop, and adding an unrelated variable, is no change."""
        self.cell("import threading", "unrelated = threading.Lock()")
        got = self.results(list(inputs))
        self.assertEqual(got, [self.main.f(one) for one in inputs])
        self.cell("unrelated, another = 1, 2")
        self.assertEqual(self.map(list(inputs)).plan()["kept"], len(inputs))


class Classes(Cells):
    def test_instances_have_their_own_attributes_and_weak_references(self) -> None:
        self.cell(
            "import weakref",
            "class Probe:\n    def __init__(self, gain): self.gain = gain",
            "class Slotted:\n    __slots__ = ('depth', '__dict__', '__weakref__')",
            "probe, slotted = Probe(3), Slotted()",
            "slotted.depth, slotted.extra = 1, 2",
            "def f(x):",
            "    return vars(Probe(x)), vars(slotted), slotted.depth, weakref.ref(probe)().gain",
        )
        self.assertEqual(self.results([5]), [({"gain": 5}, {"extra": 2}, 1, 3)])


@unittest.skipIf(sys.version_info < (3, 14), "needs Python 3.14")
class Python314(Cells):
    def test_forward_references_do_not_capture_the_notebook(self) -> None:
        self.cell(
            "import dataclasses, typing",
            "@dataclasses.dataclass\nclass Tree:",
            "    parent: Tree | None = None\n    leaves: list[Leaf] = ()",
            "    size: dict[str, int] | Leaf = 0\n    quoted: typing.Optional['Leaf'] = None",
            "@dataclasses.dataclass(slots=True)\nclass Leaf:\n    next: Leaf | None = None",
            "class Pair(typing.NamedTuple):\n    rest: Pair | None",
            "class Row(typing.TypedDict):\n    rows: list[Row]",
            "def local():",
            "    @dataclasses.dataclass\n    class Link:\n        to: Link = None",
            "    return Link",
            "Link = local()",
            "def f(x):",
            "    hints = [typing.get_type_hints(one) for one in (Tree, Leaf, Pair, Row)]",
            "    parent = dataclasses.fields(Tree)[0].type.evaluate()",
            "    return repr((Tree(Tree(), [Leaf()]), Pair(x), Link().to, hints, parent))",
        )
        self.assert_like_loop(1)

    @unittest.skipIf(sys.version_info >= (3, 15), "later versions fill its caches on first use")
    def test_a_quoted_hint_is_fingerprinted_by_its_whole_state_as_in_stored_runs(self) -> None:
        self.cell("import typing", "[quoted] = typing.List['Node'].__args__")
        self.assertIsNone(definitions.reduce_machinery(self.main.quoted))

    def test_an_edited_forward_reference_is_a_change(self) -> None:
        cell = "import dataclasses\n@dataclasses.dataclass\nclass Node:\n    to: {} = None"
        self.cell(cell.format("Edge"), "f = lambda x: str(dataclasses.fields(Node)[0].type)")
        self.results()
        self.cell(cell.format("Arc"))
        self.assertEqual(self.map().plan()["kept"], 0)

    def test_annotations_that_cannot_be_evaluated_are_harmless(self) -> None:
        self.cell(
            "import dataclasses, math",
            "@dataclasses.dataclass\nclass Fit:\n    loss: Tensor\n    rate: math.Real = 1",
            "def f(x: Tensor | None) -> math.Real: return Fit(x).loss",
        )
        self.assert_like_loop(2)

    def test_type_aliases_may_be_recursive_or_undefined(self) -> None:
        self.cell(
            "type Nested[T] = T | list[Nested[T]]",
            "type Batch = list[Tensor]",
            "type Json = dict[str, Rows] | float\ntype Rows = list[Json]",
            "def f(x: Nested[int], y: Batch = None):",
            "    is_own = Nested.__value__.__args__[0] is Nested.__type_params__[0]",
            "    return repr((Nested.__value__, Batch, Json.__value__, Rows.__value__)), is_own",
        )
        self.assert_like_loop(2)

    def test_template_strings(self) -> None:
        self.cell(
            "rate, unit = 2, 'Hz'",
            "title = t'at {rate!r:>4}'",
            "def f(x): return repr(title + x + t'{unit}')",
            "inputs = [t'{rate}', t'{rate:.1f}']",
        )
        self.assert_like_loop(*self.main.inputs)
        self.cell("title = t'at {rate!s:>4}'")
        self.assertEqual(self.map(self.main.inputs).plan()["kept"], 0)


@unittest.skipIf(sys.version_info < (3, 15), "needs Python 3.15")
class Python315(Cells):
    def test_lazy_imports_before_and_after_their_first_use(self) -> None:
        write("rig/__init__.py", "")
        write("rig/parts/__init__.py", "")
        write("rig/parts/lens.py", "lazy import colorsys\nzoom = lambda: colorsys.ONE_THIRD")
        write("limits.py", "TOP = 7")
        self.cell(
            "lazy import rig.parts.lens, graphlib as graphs, never_needed",
            "lazy from limits import TOP",
            "def f(x): return x * TOP, rig.parts.lens.zoom(), graphs.__name__",
        )
        self.assert_like_loop(2)

    def test_a_lazy_import_fails_only_in_the_call_that_reaches_it(self) -> None:
        self.cell(
            "lazy import absent_a.sub\nlazy from absent_b import solve",
            "def f(x): return x if x < 1 else absent_a.sub if x == 1 else solve(x)",
        )
        self.assert_like_loop(0)
        with self.assertRaisesRegex(MapError, "(?s)absent_a.*absent_b"):
            self.results([0, 1, 2], update=True)

    def test_sentinels_keep_their_identity(self) -> None:
        self.cell(
            "UNSET, other = sentinel('UNSET', repr='<unset>'), sentinel('UNSET')",
            "def f(x, default=UNSET): return x, x is UNSET, x is default, x is other, repr(x)",
            "stranger = sentinel('UNSET')",
        )
        got = self.results([self.main.UNSET, self.main.other, self.main.stranger])
        self.assertIs(got[0][0], self.main.UNSET)
        wanted = [(True, True, False, "<unset>"), (False, False, True, "UNSET")]
        self.assertEqual([one[1:] for one in got], [*wanted, (False, False, False, "UNSET")])

    def test_frozen_dicts_and_unpacking_in_comprehensions(self) -> None:
        self.cell(
            "class Unit: pass",
            "BANDS = frozendict(alpha=(8, 12), unit=(Unit.__name__,))",
            "def f(x): return x | BANDS, [*one for one in BANDS.values()], -1, ''",
            "inputs = [frozendict(a=1), frozendict(a=2)]",
        )
        self.assert_like_loop(*self.main.inputs)
        self.assertIs(type(self.results(self.main.inputs)[0][0]), type(self.main.BANDS))
        self.cell("BANDS |= {'alpha': (8, 13)}")
        self.assertEqual(self.map(self.main.inputs).plan()["kept"], 0)
