import warnings

import matplotlib.pyplot as plt
import seaborn as sns
from compare import run
from sklearn import set_config
from sklearn.datasets import load_iris
from sklearn.exceptions import ConvergenceWarning
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import StandardScaler

sns.set_theme(style="whitegrid")
plt.rcParams["figure.dpi"] = 150
set_config(transform_output="pandas")
warnings.filterwarnings("error", category=ConvergenceWarning)
X, y = load_iris(return_X_y=True, as_frame=True)


def fit(steps):
    model = make_pipeline(StandardScaler(), LogisticRegression(max_iter=steps))
    try:
        return list(model.fit(X, y)[-1].feature_names_in_), model.score(X, y)
    except ConvergenceWarning:
        return "not converged"


run(fit, [2, 200])
