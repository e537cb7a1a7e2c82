"""Functions that a client names or sends as text: ``load`` makes one.

What it gives can travel to other workers. Text is executed, and modules are imported, when the
function is called for the first time: once per process, as part of that call.
"""

import difflib
import functools
import importlib
import inspect
import linecache
import socket
import sys
import threading
import types

_lock = threading.RLock()
_modules = {}


class Function:
    """``facts`` has ``module`` or ``text``, ``filename`` and ``place``, and the ``name`` in there.

    With ``caller``, an expression, somebody else makes the call: he gets what finds the function.
    """

    def __init__(self, loader, facts):
        self._loader = loader
        self._facts = facts
        self._found = None
        self.__name__ = facts["name"]
        #: How many arguments the last call passed by position. The other inputs became keywords.
        self.positional_count = None

    def __call__(self, /, *args, **keywords):
        if "caller" in self._facts:
            return _evaluated(self._facts["caller"])(self.call, self._facts["rules"], args, keywords)
        return self.call(*args, **keywords)

    def find(self) -> None:
        if self._found is None:
            self._found = _find(self._facts)

    def call(self, /, *args, **keywords):
        self.positional_count = None
        self.find()
        if "by_name" in self._facts:
            args, keywords = _evaluated(self._facts["by_name"])(self._found, args, keywords)
        self.positional_count = len(args)
        try:
            value = self._found(*args, **keywords)
            if inspect.iscoroutine(value):
                # Only now: it takes as long to import as NumPy.
                import asyncio

                return asyncio.run(value)
            return list(value) if inspect.isgenerator(value) else value
        except SystemExit as error:
            # It would end the worker, and every other one that tries.
            text = f"{self.__name__} called sys.exit({error.code!r}): return or raise instead"
            raise RuntimeError(text).with_traceback(error.__traceback__) from None

    def __reduce__(self):
        return eval, ("eval(loader)(loader, facts)", {"loader": self._loader, "facts": self._facts})


def load(loader, facts):
    """A function; ``loader`` is the expression whose value is this function."""
    return Function(loader, facts)


@functools.lru_cache
def _evaluated(expression):
    return eval(expression)


def _find(facts):
    name = facts["name"]
    if "module" in facts:
        place = facts["module"]
        found = _imported(place)
    else:
        place = facts["place"]
        found = _module(facts)
    module = found
    for part in name.split("."):
        try:
            found = getattr(found, part)
        except AttributeError:
            raise AttributeError(f"{place} has no {name}: {_near(part, found, module)}") from None
    return found


def _near(name, found, module):
    names = [each for each in dir(found) if not each.startswith("_")]
    near = difflib.get_close_matches(name, names, 3, 0.6)
    if near:
        return f"did you mean {' or '.join(near)}?"
    inside = "" if found is module else f" of {getattr(found, '__name__', 'its value')}"
    own = [each for each in names if callable(getattr(found, each, None))]
    told = ", ".join(own[:10]) + (", …" if len(own) > 10 else "")
    return f"the functions{inside} are {told}" if own else "there are no functions in it"


def _missing(error):
    """With where it is missing, since that is another Python than the one at hand."""
    name = error.name or ""
    where = f"{sys.executable} on {socket.gethostname()}"
    # No command is proposed: a package of that name may be a stranger's.
    text = f"{error}, for {where}: install the package that has it there, or let that Python find your file"
    return ModuleNotFoundError(text, name=name)


def _imported(module):
    try:
        return importlib.import_module(module)
    except ModuleNotFoundError as error:
        missing = _missing(error)
        if error.name is None or not f"{module}.".startswith(f"{error.name}."):
            raise missing from None
        file = f"./{module.replace('.', '/')}.py"
        hint = f"{missing}; to send the file along, name it: {file}:function"
        raise ModuleNotFoundError(hint, name=error.name) from None


def _module(facts):
    with _lock:
        digest = facts["digest"]
        if digest not in _modules:
            _modules[digest] = _executed(digest, facts["text"], facts["filename"], facts["place"])
        return _modules[digest]


def _executed(digest, text, filename, place):
    # Tracebacks show lines of source that are no file here.
    linecache.cache[filename] = (len(text), None, text.splitlines(True), filename)
    name = f"acme_source_{digest}"
    module = types.ModuleType(name)
    module.__file__ = filename
    # Dataclasses look their module up while they are made. Afterwards it is not to be found, so
    # that pickles carry its classes along: no other process could import them.
    sys.modules[name] = module
    try:
        exec(compile(text, filename, "exec"), module.__dict__)
    except SyntaxError as error:
        if error.filename != filename:
            raise
        raise type(error)(error.msg, (place, *error.args[1][1:])) from None
    except ModuleNotFoundError as error:
        raise _missing(error).with_traceback(error.__traceback__) from None
    finally:
        del sys.modules[name]
    return module
