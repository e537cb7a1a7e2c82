"""The parts of the backend that ``acme_js.joblib`` registers."""
