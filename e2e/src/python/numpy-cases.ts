// Arrays for the differential test against NumPy, as the text of a Python module. NumPy itself says what
// each one holds, so nothing here knows how arrays are laid out or pickled.

/** A case is `[dtype, byte order, layout, position]`, by their names in this module. */
export const numpyCases = `
import base64, itertools, json, os, pickle, random, tempfile
import cloudpickle
import numpy as np

DTYPES = "b1 i1 i2 i4 i8 u1 u2 u4 u8 f2 f4 f8 c8 c16 U1 U5".split()
# JavaScript has no form for these.
OPAQUE_DTYPES = ["S3", "M8[s]", "m8[ms]", "O", "longdouble", "i4,f8"]

class Plain(np.ndarray):
    pass

class WithUnit(np.ndarray):
    def __reduce__(self):
        make, args, state = super().__reduce__()
        return make, args, (*state, self.unit)

    def __setstate__(self, state):
        self.unit = state[-1]
        super().__setstate__(state[:-1])

def with_unit(a):
    a = a.view(WithUnit)
    a.unit = "mV"
    return a

def mapped(a):
    copy = np.memmap(tempfile.TemporaryFile(), a.dtype, "w+", shape=a.shape)
    copy[...] = a
    return copy

LAYOUTS = {
    "C": lambda a: a,
    "F": np.asfortranarray,
    "transposed": lambda a: a.T,
    "swapped": lambda a: a.swapaxes(0, 1),
    "rolled": lambda a: a.transpose(1, 2, 0),
    "rolled back": lambda a: a.transpose(2, 0, 1),
    "four axes": lambda a: a.reshape(2, 3, 2, 2).transpose(2, 0, 3, 1),
    "strided": lambda a: a[:, ::2, 1:],
    "reversed": lambda a: a[::-1, :, ::-1],
    "reversed single row": lambda a: a[:1][::-1],
    "column": lambda a: a[0, :, 1],
    "new axis in F": lambda a: a.T[None],
    "broadcast": lambda a: np.broadcast_to(a[0, :, :1], (2, 3, 4)),
    "broadcast F": lambda a: np.broadcast_to(a[0].T, (2, 4, 3)),
    "broadcast swapped": lambda a: np.broadcast_to(a.swapaxes(0, 1), (2, 3, 2, 4)),
    "large swapped": lambda a: np.tile(a, (9, 8, 7)).astype(a.dtype).swapaxes(1, 2),
    "no axes": lambda a: a[1, 1, 1, ...],
    "empty": lambda a: a[:, :0],
    "matrix": lambda a: np.matrix(a[1]).T,
    "memmap": mapped,
    "subclass": lambda a: a.swapaxes(0, 1).view(Plain),
}
OPAQUE_LAYOUTS = {"masked": lambda a: np.ma.array(a, mask=np.arange(24) % 2), "unit": with_unit}
# Of arrays that are large enough for Python to write them itself, if they need no converting.
LARGE_LAYOUTS = {
    "large C": lambda a: a,
    "large rows": lambda a: a[1:],
    "large flat": lambda a: a.ravel(),
    "large read-only": lambda a: np.frombuffer(a.tobytes(), a.dtype).reshape(a.shape),
    "large F": np.asfortranarray,
    "large rolled": lambda a: a.transpose(1, 2, 0),
    "large strided": lambda a: a[:, :, 1:],
}
SUBCLASSES = ["matrix", "memmap", "subclass"]

# Dask serializes a collection item by item if its first one is an array, and else pickles it whole.
POSITIONS = {
    "alone": (lambda a: a, []),
    "first": (lambda a: (a, "label"), [0]),
    "after a label": (lambda a: ("label", a), [1]),
    "in a list": (lambda a: [np.zeros(1), a], [1]),
    "first field": (lambda a: {"array": a, "n": 1}, ["array"]),
    "later field": (lambda a: {"n": 1, "array": a}, ["array"]),
    "deep": (lambda a: {"rows": [(a,)]}, ["rows", 0, 0]),
}

def array_of(case):
    dtype, order, layout, _ = case
    chance = random.Random(f"{dtype} {order} {layout}")
    dtype = np.dtype(dtype).newbyteorder(order)
    if dtype.kind == "U":
        flat = ["".join(chance.choices("abcé€𝄞", k=chance.randint(0, 5))) for _ in range(24)]
    elif dtype.kind in "iufc" and dtype.char != "g":
        flat = np.frombuffer(chance.randbytes(24 * dtype.itemsize), dtype)
        flat = np.where(np.isnan(flat), 1, flat)
    else:
        flat = np.array([chance.randint(0, 1) for _ in range(24)])
    array = np.array(flat).astype(dtype).reshape(2, 3, 4)
    if layout in LARGE_LAYOUTS:
        large = np.tile(array, (5, 8, 1 + 96 // dtype.itemsize)).astype(dtype)
        return LARGE_LAYOUTS[layout](large)
    return {**LAYOUTS, **OPAQUE_LAYOUTS}[layout](array)

def returned(case):
    return POSITIONS[case[3]][0](array_of(case))

def contents(array):
    """Type, shape and the elements in C order."""
    array = np.asarray(array)
    if array.dtype.kind == "U":
        return {"dtype": "str", "shape": array.shape, "elements": array.ravel().tolist()}
    little = array.astype(array.dtype.newbyteorder("<"))
    elements = base64.b64encode(little.tobytes(order="C")).decode()
    return {"dtype": array.dtype.name, "shape": array.shape, "elements": elements}

def described(case):
    is_opaque = case[0] in OPAQUE_DTYPES or case[2] in OPAQUE_LAYOUTS
    expected = None if is_opaque else contents(array_of(case))
    path = POSITIONS[case[3]][1]
    return {"case": case, "path": path, "expected": expected, "isSubclass": case[2] in SUBCLASSES}

def arrays():
    yield from itertools.product(DTYPES, "<>", LAYOUTS)
    yield from itertools.product(OPAQUE_DTYPES, "<", ["C", "swapped", "broadcast F"])
    yield from itertools.product(["f8"], "<", OPAQUE_LAYOUTS)

def pickles():
    """Every array in every protocol; that of number 5 also with its memory beside the pickle."""
    found = []
    for array, (protocol, is_beside) in itertools.product(arrays(), [*((p, False) for p in range(2, 6)), (5, True)]):
        case, buffers = [*array, "after a label"], []
        if array[2] == "large swapped" and not is_beside:
            continue
        data = cloudpickle.dumps(returned(case), protocol, buffer_callback=buffers.append if is_beside else None)
        frames = [base64.b64encode(frame).decode() for frame in [data, *(b.raw() for b in buffers)]]
        found.append({**described(case), "protocol": protocol, "frames": frames})
    return json.dumps(found)

def sample(seed):
    """Every layout in every position, and every dtype in every layout; the rest by chance."""
    chance = random.Random(seed)
    any_of = lambda names: chance.choice(list(names))
    cases = [[any_of(DTYPES), any_of("<>"), *rest] for rest in itertools.product(LAYOUTS, POSITIONS)]
    cases += [[dtype, any_of("<>"), layout, any_of(POSITIONS)] for dtype in DTYPES for layout in LAYOUTS]
    cases += [[dtype, "<", "swapped", any_of(POSITIONS)] for dtype in OPAQUE_DTYPES]
    cases += [["f8", "<", *rest] for rest in itertools.product(OPAQUE_LAYOUTS, POSITIONS)]
    return json.dumps([described(case) for case in cases])

def large_sample(seed):
    """Every dtype in every layout, and the plainest one in every position; the rest by chance."""
    chance = random.Random(seed)
    any_of = lambda names: chance.choice(list(names))
    cases = [[dtype, any_of("<<>"), layout, any_of(POSITIONS)] for dtype in DTYPES for layout in LARGE_LAYOUTS]
    cases += [["f8", "<", "large C", position] for position in POSITIONS]
    return json.dumps([described(case) for case in cases])

pwrite = os.pwrite

def returned_and_watched(case, folder):
    """Leaves a file named by the call if this process writes the array."""
    def watched(fd, data, at):
        if len(data) > 10_000:
            os.makedirs(os.path.join(folder, os.environ["ACME_TASK_ID"]), exist_ok=True)
        return pwrite(fd, data, at)
    os.pwrite = watched
    return returned(case)

def received(array):
    return json.dumps(contents(array))

def in_file(path, name):
    import h5py

    with h5py.File(path) as file:
        is_text = h5py.check_string_dtype(file[name].dtype)
        return received(np.array(file[name].asstr("utf-8")[()], str) if is_text else file[name][()])

def is_pickled(path, case):
    """Whether the file has the array, with its class and attributes."""
    with open(path, "rb") as file:
        array = pickle.load(file)
    for step in POSITIONS[case[3]][1]:
        array = array[step]
    made = array_of(case)
    facts = lambda a: (type(a).__name__, a.dtype, a.tolist(), getattr(a, "unit", None))
    return facts(array) == facts(made)

def scalar(dtype):
    return {"value": np.ones(1, dtype)[0]}

def masked_rows(_):
    return ([np.ma.array([1.0, 2.0], mask=[0, 1])] * 2, "label")
`;
