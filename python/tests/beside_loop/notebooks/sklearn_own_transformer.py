"""A transformer from the notebook is cross-validated, saved with joblib and loaded."""

import joblib
from sklearn.base import BaseEstimator, TransformerMixin
from sklearn.datasets import load_iris
from sklearn.model_selection import KFold, cross_val_score
from sklearn.neighbors import KNeighborsClassifier
from sklearn.pipeline import make_pipeline


class Clip(TransformerMixin, BaseEstimator):
    def __init__(self, limit=5.0):
        self.limit = limit

    def fit(self, X, y=None):
        return self

    def transform(self, X):
        return X.clip(max=self.limit)


X, y = load_iris(return_X_y=True)
folds = KFold(3, shuffle=True, random_state=0)
model = make_pipeline(Clip(), KNeighborsClassifier())


def work(k):
    model.set_params(kneighborsclassifier__n_neighbors=k)
    joblib.dump(model.fit(X, y), f"model-{k}.joblib")
    return cross_val_score(joblib.load(f"model-{k}.joblib"), X, y, cv=folds)


inputs = [1, 5]
# %% use
print(model, cross_val_score(model, X, y, cv=folds))
# %% change
model.set_params(clip__limit=1.0)
