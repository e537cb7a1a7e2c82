"""Every estimator of scikit-learn that can be fitted with its defaults and a seed."""

import contextlib

import numpy as np
from sklearn.utils import all_estimators, get_tags

METHODS = [
    "predict",
    "predict_proba",
    "decision_function",
    "transform",
    "score_samples",
    "kneighbors",
    "mahalanobis",
]
WORDS = "cell spike trial burst noise rate phase field".split()
#: Other training data does not alter the results of these, so a parameter changes too.
OTHER_PARAMETERS = {
    "AdditiveChi2Sampler": {"sample_steps": 3},
    "Binarizer": {"threshold": 1.0},
    "DBSCAN": {"eps": 1.5},
    "FeatureHasher": {"alternate_sign": False},
    "FunctionTransformer": {"func": np.sqrt},
    "HashingVectorizer": {"norm": "l1"},
    "MissingIndicator": {"features": "all"},
    "Normalizer": {"norm": "l1"},
    "PatchExtractor": {"patch_size": (2, 2)},
    "PolynomialFeatures": {"degree": 3},
    "TfidfTransformer": {"norm": "l1"},
}


def datasets(seed):
    """The arguments of ``fit``, for each kind of data."""
    rng = np.random.default_rng(seed)
    y = rng.permutation(np.arange(36) % 3)
    X = rng.uniform(0, 2, (36, 3)) + y[:, None]
    words = [rng.choice(WORDS[: 7 + seed], 4).tolist() for _ in y]
    return {
        "table": (X, y + 1 + seed),
        "targets": (X, X[:, :2] ** 2),
        "square": (X @ X.T, y),
        "column": (X[:, 0], y),
        "labels": (y * (1 + seed),),
        "sets": (words,),
        "wide": (rng.random((2, 600)),),
        "string": ([" ".join(one) for one in words],),
        "dict": ([dict.fromkeys(one, 1.0) for one in words],),
        "three_d_array": (rng.random((2, 10, 10)),),
    }


def fit_all(seed):
    fitted = {}
    data = datasets(seed)
    for name, estimator in all_estimators():
        try:
            tags = get_tags(estimator()).input_tags
        except (TypeError, AttributeError):
            continue  # It needs another estimator or other arguments.
        special = [kind for kind in ("dict", "string", "three_d_array") if getattr(tags, kind)]
        for kind in special if special and not tags.two_d_array else data:
            model = estimator(**(OTHER_PARAMETERS.get(name, {}) if seed else {}))
            if "random_state" in model.get_params():
                model.set_params(random_state=seed)
            with contextlib.suppress(Exception):
                model.fit(*datasets(seed)[kind])
                fitted[name] = (model, datasets(0)[kind][0][:6])
                break
    return fitted


def evaluate(pair):
    model, X = pair
    if type(model).__name__.endswith("Imputer"):
        X = np.where(np.eye(*X.shape), np.nan, X)
    found = {
        name: value
        for name, value in sorted(vars(model).items())
        if name.endswith("_") and isinstance(value, np.ndarray) and value.dtype.kind in "fiub"
    }
    for method in METHODS:
        if hasattr(model, method):
            try:
                value = getattr(model, method)(X.copy())
            except ValueError as error:
                value = type(error).__name__  # Such as an encoder that meets a new category.
            # A hashed matrix has a million columns, so only its entries are compared.
            found[method] = (
                (value.shape, value.nonzero(), value.data) if hasattr(value, "nnz") else value
            )
    return found


objects = fit_all(0)
assert len(objects) >= 170 and "TfidfVectorizer" in objects, len(objects)
# %% use
for pair in objects.values():
    evaluate(pair)
    repr(pair)
# %% change
objects = fit_all(1)
