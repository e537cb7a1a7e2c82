"""Runs all scripts with ACME or with acme_js, and writes down what they return and store.

Usage: ``run_scripts.py MODULE FOLDER [SCRIPT ...]``. It writes ``FOLDER/outcomes.json``, which
``e2e/src/systems/esi-acme.test.ts`` compares. A script leaves what it wants compared in the
variable ``returned``. All share one cluster, except those named ``setup_*``, which start their own.
"""

import functools
import importlib
import json
import os
import pathlib
import pickle
import re
import runpy
import sys

import h5py
import numpy as np

SCRIPTS = pathlib.Path(__file__).resolve().parent / "scripts"


def portable(text):
    """Without the folder of the script, and without the time in the name of a run folder."""
    return re.sub(r"ACME_\d{8}-[\d-]+", "ACME_time", text.replace(os.getcwd(), "."))


def described(value):
    """Equal only for values of the same types."""
    if isinstance(value, dict):
        return {str(key): described(one) for key, one in value.items()}
    if isinstance(value, (list, tuple)):
        return [type(value).__name__, *map(described, value)]
    if isinstance(value, (np.ndarray, np.generic)):
        return f"{type(value).__name__} {value.dtype} {value.shape} {value.tolist()!r}"
    return portable(repr(value))


def datasets(group, prefix=""):
    """Follows external links, which h5py's ``visit`` does not."""
    for name in group:
        member = group.get(name)
        if isinstance(member, h5py.Group):
            yield from datasets(member, f"{prefix}{name}/")
        elif member is not None:
            values = np.asarray(member[()]).tolist()
            # ACME's strings have a variable length, and ours a fixed one. Both read as bytes.
            dtype = "string" if h5py.check_string_dtype(member.dtype) else member.dtype
            yield prefix + name, f"{dtype} {member.shape} {values!r}"


def stored():
    found = {}
    for path in sorted(pathlib.Path().glob("[!.]*/**/*")):
        if path.suffix == ".h5":
            with h5py.File(path, "r") as file:
                found.update({f"{path}:{name}": one for name, one in datasets(file)})
        elif path.suffix == ".pickle":
            found[str(path)] = described(pickle.loads(path.read_bytes()))
    return {portable(place): one for place, one in found.items()}


def outcome_of(name, module, folder):
    text = (SCRIPTS / f"{name}.py").read_text()
    assert text.count("from acme import ") == 1
    folder.mkdir(parents=True)
    os.chdir(folder)
    script = folder / "script.py"
    script.write_text(text.replace("from acme import ", f"from {module} import "))
    try:
        returned = runpy.run_path(str(script), run_name="__main__")["returned"]
    except Exception as error:
        return {"error": f"{type(error).__name__}: {error}", "stored": {}}
    return {"returned": described(returned), "stored": stored()}


def main(module, folder, *names):
    names = names or sorted(path.stem for path in SCRIPTS.glob("*.py"))
    folder = pathlib.Path(folder).resolve()
    acme = importlib.import_module(module)
    client = acme.local_cluster_setup(n_workers=2, interactive=False)
    if module == "acme":
        # Dask loses a scattered value now and then, if an equal one is just being released.
        client.scatter = functools.partial(client.scatter, hash=False)
    sharing = [name for name in names if not name.startswith("setup_")]
    outcomes = {name: outcome_of(name, module, folder / name) for name in sharing}
    acme.cluster_cleanup(client)
    for name in names:
        if name not in sharing:
            outcomes[name] = outcome_of(name, module, folder / name)
    (folder / "outcomes.json").write_text(json.dumps(outcomes, indent=1))


if __name__ == "__main__":
    main(*sys.argv[1:])
