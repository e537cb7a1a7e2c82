from pydantic import BaseModel
from pydantic_settings import BaseSettings


class Filter(BaseModel):
    order: int = 1


class Settings(BaseSettings, env_prefix="lab_", env_nested_delimiter="__"):
    filter: Filter = Filter()


settings = Settings()
