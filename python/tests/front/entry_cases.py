"""The config, its edits and the uses of it that `test_entries.py` tries."""

START = {"gain": 2, "dpi": 100, "filter": {"low": 1, "high": 40}, "bads": {"s1": [1], "s2": [2]}}
EDITS = {
    "gain": lambda config: config.update(gain=3),
    "dpi": lambda config: config.update(dpi=300),
    "new": lambda config: config.update(new=1),
    "low": lambda config: config["filter"].update(low=2),
    "s2": lambda config: config["bads"].update(s2=[7]),
    "s3": lambda config: config["bads"].update(s3=[]),
}
ALL, BADS = " ".join(EDITS), "s2 s3"

#: The code, and the edits that outdate all calls even if the loop gives the same values.
LOOKUPS = {
    "item": ("def fit(s): return CFG['gain'], CFG['filter']['high']", ""),
    "by argument": ("def fit(s): return CFG['bads'][s]", ""),
    "missing key": ("def fit(s): return CFG.get('new', 0), 'new' in CFG", ""),
    "local": ("def fit(s):\n    part = CFG['filter']\n    return part['high']", ""),
    "helper": (
        "def at(table, key): return table[key]\ndef fit(s): return at(at(CFG, 'bads'), key=s)",
        "",
    ),
    "getter": ("def part(name): return CFG[name]\ndef fit(s): return part('filter')['high']", ""),
    "method's namesake": ("import io\ndef fit(s): return CFG['bads'][s], hasattr(io, 'fit')", ""),
    "unused function": ("def plot(): return list(CFG)\ndef fit(s): return CFG['gain']", ""),
    "spread part": (
        "def band(low, high): return high\ndef fit(s): return band(**CFG['filter'])",
        "low",
    ),
    "method of a part": ("def fit(s): return len(CFG['bads'].items())", BADS),
    "in a lambda": ("def fit(s): return (lambda: CFG['bads'][s])()", ""),
    "fallback": (
        "def gain(cfg=None):\n    if cfg is None: cfg = CFG\n    return cfg['gain']\n"
        "def fit(s): return gain()",
        "",
    ),
}
OTHER_USES = {
    "iteration": ("def fit(s): return [str(CFG[key]) for key in CFG]", ALL),
    "method": ("def fit(s): return str(CFG.items())", ALL),
    "text": ("def fit(s): return f'{CFG}'", ALL),
    "library": ("import json\ndef fit(s): return json.dumps(CFG)", ALL),
    "library's namesake": (
        "import json\ndef dumps(x): return 0\ndef fit(s): return json.dumps(CFG)",
        ALL,
    ),
    "returned": ("def fit(s): return CFG", ALL),
    "in a list": ("def fit(s): return str([CFG][0])", ALL),
    "eval": ("def fit(s): return CFG['dpi'] * 0 + eval('CFG')['gain']", ALL),
    "locals": ("def fit(s):\n    cfg = CFG\n    return str(locals())", ALL),
    "frame": (
        "import sys\ndef look(): return str(sys._getframe(1).f_locals)\n"
        "def fit(s):\n    cfg = CFG\n    return look()",
        ALL,
    ),
    "computed key": ("def fit(s): return CFG['ga' + 'in'.lower()]", ALL),
    "reassigned argument": (
        "def fit(s):\n    s = s.replace('1', '2')\n    return CFG['bads'][s]",
        BADS,
    ),
    "argument of a loop": (
        "def fit(s):\n    for s in ['s2']: pass\n    return CFG['bads'][s]",
        BADS,
    ),
    "hidden argument": ("def fit(s): return [CFG['bads'][s] for s in ['s2']]", BADS),
    "other literal": ("def of(s): return CFG['bads'][s]\ndef fit(s): return of(s), of('s2')", ""),
    "helper as a value": (
        "def of(s): return CFG['bads'][s]\ndef fit(s): return of(s), list(map(of, ['s2']))",
        BADS,
    ),
    "helper in a list": (
        "def of(s): return CFG['bads'][s]\nSTEPS = [of]\ndef fit(s): return of(s), STEPS[0]('s2')",
        BADS,
    ),
    "function of itself": (
        "def fit(s): return CFG['bads'][s] + (fit('s2') if s == 's1' else [])",
        "",
    ),
    "replaced helper": (
        "def show(x): return 0\ndef swap():\n    global show\n    show = str\n"
        "def fit(s):\n    swap()\n    return show(CFG)",
        ALL,
    ),
    "decorated helper": (
        "def shown(f): return lambda x: str(x)\n@shown\ndef one(cfg): return 0\n"
        "def fit(s): return one(CFG)",
        ALL,
    ),
    "further arguments": ("def show(*args): return str(args)\ndef fit(s): return show(CFG)", ALL),
    "walk": (
        "def fit(s):\n    node = CFG\n    for _ in 'x': node = node['filter']\n    return node",
        ALL,
    ),
    "generator": ("def parts(): yield CFG\ndef fit(s): return str(next(parts()))", ALL),
    "object": (
        "class Model:\n    def __init__(self, cfg): self.cfg = cfg\n"
        "def fit(s): return str(Model(CFG).cfg)",
        ALL,
    ),
    "method of a class": (
        "class Model:\n    def run(self): return CFG['gain']\ndef fit(s): return Model().run()",
        "",
    ),
    "comparison": (f"def fit(s): return CFG == {START}", ALL),
    "update": (
        "def fit(s):\n    own = dict(CFG['filter'])\n    own['low'] += 1\n    return own",
        "low",
    ),
}
#: These have code at the top of the module, which runs only on workers.
OF_MODULES = {
    "derived": ("LOW, DPI = CFG['filter']['low'] * 2, 0\ndef fit(s): return LOW", ""),
    "unused alias": ("DPI = CFG['dpi']\nGAIN = CFG['gain']\ndef fit(s): return GAIN", ""),
    "test at the top": ("HAS_NEW = CFG.get('new') is not None\ndef fit(s): return HAS_NEW", ""),
    "default that is only listed": (
        "def of(cfg=CFG): pass\ndef fit(s): return str(of.__defaults__)",
        ALL,
    ),
    "default": ("def fit(s, cfg=CFG): return cfg['gain']", ""),
    "attribute": ("import config\ndef fit(s): return config.CFG['bads'][s]", ""),
    "late import": ("def fit(s):\n    from config import CFG as C\n    return C['gain']", ""),
    "star": ("from config import *\ndef fit(s): return CFG['gain']", ""),
    "globals": ("def fit(s): return globals()['CFG']['gain']", ALL),
    "module as a value": ("import config\ndef fit(s): return str(vars(config)['CFG'])", ALL),
    "computed attribute": (
        "import config\ndef fit(s): return str(getattr(config, 'cfg'.upper()))",
        ALL,
    ),
    "computed import": (
        "import importlib\ndef fit(s): return str(importlib.import_module('config').CFG)",
        ALL,
    ),
    "reference": ("import pkgutil as p\ndef fit(s): return str(p.resolve_name('config:CFG'))", ALL),
    "child process": (
        "import subprocess, sys\ndef fit(s):\n    code = 'import config; print(config.CFG)'\n"
        "    return subprocess.check_output([sys.executable, '-B', '-c', code], text=True)",
        ALL,
    ),
}
PARSERS = {
    "json": "import json\nwith open('config.json') as file:\n    CFG = json.load(file)\n",
    "path": (
        "import json\nfrom pathlib import Path\nROOT = Path(__file__).resolve().parent\n"
        "CFG: dict = json.loads((ROOT / 'config.json').read_text(encoding='utf-8'))\n"
    ),
    "yaml": "import yaml\nCFG = yaml.safe_load(open('config.json', 'rb')) or {}\n",
}
DATACLASS = """
from dataclasses import dataclass, field
@dataclass(frozen=True)
class Config:
{fields}
CFG = Config()
"""


def as_dataclass(config):
    fields = (f"    {k}: object = field(default_factory=lambda: {x})" for k, x in config.items())
    return DATACLASS.format(fields="\n".join(fields))
