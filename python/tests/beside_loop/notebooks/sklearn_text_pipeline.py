"""A fitted text classifier with a tokenizer from the notebook."""

from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.naive_bayes import MultinomialNB
from sklearn.pipeline import make_pipeline


def stems(text):
    return [word.rstrip("s") for word in text.split()]


texts = ["the stars and planets", "a comet orbits", "bread and soups", "the soup boils"]
vectorizer = TfidfVectorizer(tokenizer=stems, token_pattern=None, stop_words=["the", "and"])
model = make_pipeline(vectorizer, MultinomialNB()).fit(texts, [0, 0, 1, 1])


def work(text):
    return model.predict_proba([text])


inputs = ["a star", "hot soup"]
# %% use
print(model, model.predict(texts), vectorizer.get_feature_names_out())
# %% change
model.fit(texts, [0, 1, 1, 1])
