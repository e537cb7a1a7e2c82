"""Nested models with a validator that reads a variable of the notebook."""

from pydantic import BaseModel, Field, field_validator

MAX_EPOCHS = 50


class Solver(BaseModel):
    rate: float = Field(0.1, gt=0)


class Experiment(BaseModel):
    name: str
    epochs: int = 10
    solver: Solver = Field(default_factory=Solver)

    @field_validator("epochs")
    @classmethod
    def limit(cls, epochs):
        return min(epochs, MAX_EPOCHS)


def work(experiment):
    longer = Experiment.model_validate({**experiment.model_dump(), "epochs": "80"})
    return (
        longer,
        isinstance(experiment, Experiment),
        experiment.model_dump_json(exclude_unset=True),
    )


inputs = [Experiment(name="a"), Experiment(name="b", epochs=5, solver={"rate": 0.5})]
# %% use
print(work(inputs[0]), Experiment.model_json_schema())
# %% change
MAX_EPOCHS = 60
