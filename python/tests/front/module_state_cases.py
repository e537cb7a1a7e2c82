"""Programs that store something in their modules, or only seem to.

Each has its files, and a script that defines ``work``. ``N`` is a number from the command line.
The results of a case whose script uses ``N`` depend on it.
"""

BUSY = """
import logging, sqlite3, threading, time
log, lock, db, STARTED = logging.getLogger("a"), threading.Lock(), sqlite3.connect(":memory:"), 0
STARTED = time.time()
TABLE = [int(one) for one in open("table.txt").read().split()]
CACHE, CALLS, _model, RATE = {}, 0, None, 1
def model():
    global _model
    if _model is None:
        _model = sqlite3.connect(":memory:")
    return _model
def square(x):
    if x not in CACHE:
        CACHE[x] = x * x
    return CACHE[x]
def fit(x):
    global CALLS
    CALLS += 1
    with lock:
        log.debug("%s %s %s", STARTED, db, model())
    return RATE * square(x) + sum(TABLE)
"""
SETTINGS = """
import dataclasses, threading, time
class Settings:
    depth = 1
    def __init__(self):
        self.rate, self.lock, self.tags = 1, threading.Lock(), []
        self.started = time.time()
    def update(self, **values):
        for name, value in values.items():
            setattr(self, name, value)
    @classmethod
    def deepen(cls, depth):
        cls.depth = depth
settings = Settings()
def fit(x):
    with settings.lock:
        return x * settings.rate + Settings.depth + sum(settings.tags)
"""
CONFIG = "RATE = 1\nPARAMS = {'lr': 1, 'opt': {'b': 2}}\nITEMS = [1]\nKEY = None\n"
MODEL = """
import config
from config import PARAMS, RATE
TWICE = 2 * config.RATE
offset = 0
def setup(value):
    global offset
    offset = value
def helper(x):
    return x
def fit(x, rate=config.RATE, items=config.ITEMS):
    own = [config.RATE, RATE, TWICE, rate, offset, helper(x), sum(items)]
    return str([own, PARAMS, config.PARAMS])
"""
REGISTRY = """
MODELS = {"same": lambda x: x}
def register(function):
    MODELS[function.__name__] = function
    return function
@register
def double(x):
    return 2 * x
def fit(x):
    return str({name: one(x) for name, one in MODELS.items()})
"""
USUAL = {"config.py": CONFIG, "model.py": MODEL}
FIT = "import config, model\nwork = model.fit\n"
OF_BUSY = {"busy.py": BUSY, "table.txt": "1 2"}
LAB = "import lab\nwork = lab.fit\n"

CASES = {
    "assignment": (USUAL, FIT + "config.RATE = N; model.setup(100); config.KEY = 'secret'"),
    "assignment_before_import": (USUAL, "import config\nconfig.RATE = N\n" + FIT),
    "entries": (USUAL, FIT + "config.PARAMS['opt']['b'] = N; del config.PARAMS['lr']"),
    "append": (USUAL, FIT + "config.ITEMS.append(N)"),
    "replaced_dict": (USUAL, FIT + "config.PARAMS = {'lr': N}"),
    "alias": (USUAL, FIT + "def tune(p): p.update(lr=N)\ntune(config.PARAMS)"),
    "namesake": (USUAL, FIT + "def fit(): config.PARAMS.update(lr=N)\nfit()"),
    "setattr": (USUAL, FIT + "for k, v in {'RATE': N}.items(): setattr(config, k, v)"),
    "patch": (USUAL, FIT + "old = model.helper\nmodel.helper = lambda x: old(x) + N"),
    "new_variable": (
        USUAL,
        "import config\nconfig.EXTRA = N\ndef work(x): return getattr(config, 'EXTRA', 0) + x",
    ),
    "whole_module": (
        USUAL,
        "import config\nconfig.RATE = N\n"
        "def work(x): return str({k: v for k, v in vars(config).items() if k.isupper()})",
    ),
    "import_in_function": (
        USUAL,
        "import config\nconfig.RATE = N\ndef work(x):\n    import model\n    return model.fit(x)",
    ),
    "changed_by_call": (
        USUAL,
        "import model\nfrom config import PARAMS\n"
        "def work(x):\n    PARAMS['lr'] = x * N\n    return model.fit(x)",
    ),
    "settings": (
        {"lab.py": SETTINGS},
        LAB + "lab.settings.rate = N; lab.settings.tags.append(3); lab.Settings.deepen(4)",
    ),
    "settings_by_method": ({"lab.py": SETTINGS}, LAB + "lab.settings.update(rate=N)"),
    "registry": ({"lab.py": REGISTRY}, LAB + "@lab.register\ndef scaled(x): return N * x"),
    "plugin": (
        {"lab.py": REGISTRY, "plugin.py": "import lab\n@lab.register\ndef less(x): return -x"},
        LAB + "import plugin",
    ),
    "package": (
        {
            "lab/__init__.py": "from .core import fit",
            "lab/options.py": "RATE = 1",
            "lab/core.py": "def fit(x):\n    from . import options\n    return options.RATE * x",
        },
        LAB + "import lab.options\nlab.options.RATE = N",
    ),
    "arrays": (
        {
            "lab.py": "import numpy as np\nW = np.ones(200_000)\nDATA = None\n"
            "def fit(x): return float(W.sum() + DATA[x])"
        },
        LAB + "import numpy as np\nlab.W[:5] = N; lab.DATA = np.arange(300_000.0)",
    ),
    "needed_by_import": (
        {"config.py": CONFIG, "lab.py": "import config\nK = config.KEY + 1\nfit = lambda x: K * x"},
        "import config\nconfig.KEY = N\n" + LAB,
    ),
    "closure": (
        {
            "lab.py": "def make():\n    k = 1\n    def put(v):\n        nonlocal k\n        k = v\n"
            "    return put, lambda x: k * x\nput, fit = make()"
        },
        LAB + "lab.put(N)",
    ),
    "closure_under_other_names": (
        {
            "lab.py": "def make():\n    k = 1\n    def a(v):\n        nonlocal k\n        k = v\n"
            "    return a, lambda: k\nput, get = make()\ndef fit(x): return get() * x"
        },
        LAB + "lab.put(N)",
    ),
    "first_use_chooses": (
        {
            "lab.py": "_k = None\ndef get(k=1):\n    global _k\n    if _k is None:\n"
            "        _k = k\n    return _k\ndef fit(x): return get() * x"
        },
        LAB + "lab.get(N)",
    ),
    "cached_settings": (
        {
            "lab.py": "import functools\nclass S: k = 1\n@functools.cache\ndef get(): return S()\n"
            "@functools.cache\ndef table(): return {'k': 1}\n"
            "def fit(x): return get().k * x + table()['k']"
        },
        LAB + "mine = lab.get(); mine.k = N; lab.table()['k'] = N",
    ),
    "tried_cached_settings": (
        {
            "lab.py": "import functools, time\n@functools.cache\n"
            "def get(): return {'k': 2, 'n': [time.time_ns()]}\ndef fit(x): return get()['k'] * x"
        },
        LAB + "work(1)",
    ),
    "tried_cache_holds_a_changed_array": (
        {
            "lab.py": "import numpy\nW, CACHE = numpy.zeros(3), {}\n"
            "def fit(x):\n    CACHE['w'] = W\n    return float(W.sum()) * x"
        },
        LAB + "work(1); lab.W[1] = N",
    ),
    "context_and_thread": (
        {
            "lab.py": "import contextvars, threading\nK = contextvars.ContextVar('k', default=1)\n"
            "own = threading.local()\ndef fit(x): return K.get() * x + getattr(own, 'k', 0)"
        },
        LAB + "lab.K.set(N); lab.own.k = N",
    ),
    "dispatch": (
        {
            "lab.py": "import functools\n@functools.singledispatch\ndef scale(x): return x\n"
            "def fit(x): return scale(x)"
        },
        LAB + "@lab.scale.register\ndef _(x: int): return x * N",
    ),
    "stored_after_an_import_has_used_it": (
        {
            "config.py": "CFG = {'k': 1}",
            "lab.py": "import dataclasses\nfrom config import CFG\n"
            "@dataclasses.dataclass\nclass Model:\n    k: int = CFG['k']\n"
            "if CFG['k'] == 1:\n    def shift(): return 1\nelse:\n    def shift(): return 50\n"
            "def fit(x): return Model().k * x + shift() + CFG['k']",
        },
        LAB + "lab.CFG['k'] = N",
    ),
    "stored_for_an_import_and_then_reset": (
        {
            "config.py": "CFG, RATE = {'k': 1}, 1",
            "lab.py": "import config\nfrom config import CFG, RATE\nK = CFG['k'] * 2\n"
            "def fit(x, rate=config.RATE): return K * x + 10 * RATE + 100 * rate",
        },
        "import config\nconfig.CFG['k'] = config.RATE = N\n"
        + LAB
        + "config.CFG['k'] = config.RATE = 1",
    ),
    "context_changed_after_import": (
        {
            "lab.py": "import os, pathlib\nK, HERE = int(os.getenv('K', 1)), pathlib.Path.cwd()\n"
            "def fit(x): return K * x + int((HERE / 'k').read_text())",
            "k": "1",
            "inner/k": "100",
        },
        LAB + "import os; os.environ['K'] = '9'; os.chdir('inner')",
    ),
    "beside_what_the_import_makes": (OF_BUSY, "import busy\nwork = busy.fit\nbusy.RATE = N"),
    "tried": (OF_BUSY, "import busy, time\nwork = busy.fit\nwork(time.time()); print(busy.TABLE)"),
    "tried_helper": (
        OF_BUSY,
        "import busy, time\ndef work(x): return busy.fit(x)\n"
        "busy.fit(time.time()); busy.square(time.time()); print(len(busy.CACHE), busy.STARTED)\n"
        "busy.db.execute('select 1')",
    ),
    "own_registry": ({"lab.py": REGISTRY}, LAB + "print(lab.MODELS)"),
}
