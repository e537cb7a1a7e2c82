import os

import hydra
from compare import run
from hydra.utils import to_absolute_path
from omegaconf import OmegaConf

OmegaConf.register_new_resolver("double", lambda x: 2 * x)


@hydra.main(config_path="conf", config_name="config", version_base=None)
def main(cfg):
    def locate(subject):
        return os.path.relpath(f"{cfg.data}/{subject}"), cfg.width, to_absolute_path("/x")

    run(locate, ["s01", "s02"])


main()
