"""scikit-learn's estimators go to the calls and back, and the data comes from an initializer."""

from concurrent.futures import ProcessPoolExecutor, as_completed

from sklearn.datasets import load_iris
from sklearn.ensemble import RandomForestClassifier
from sklearn.model_selection import StratifiedKFold


def keep(*given):
    global features, labels
    features, labels = given


def fit(model, train):
    return model.fit(features[train], labels[train])


if __name__ == "__main__":
    x, y = load_iris(return_X_y=True)
    forest = RandomForestClassifier(10, random_state=0)
    with ProcessPoolExecutor(2, initializer=keep, initargs=(x, y)) as executor:
        tests = {executor.submit(fit, forest, a): b for a, b in StratifiedKFold(4).split(x, y)}
        scores = [one.result().score(x[tests[one]], y[tests[one]]) for one in as_completed(tests)]
    print(sorted(scores))
