"""Gives the values of an OmegaConf config, as Hydra passes to a script, for its fingerprint.

Its pickle would not do. That holds the config's parents and the cached time of Hydra's start, and
lacks what an interpolation such as ``${oc.env:DATA}`` stands for.
"""

from __future__ import annotations

import sys
from typing import Any

#: The flags that decide whether reading or setting a key raises.
_FLAGS = ("struct", "readonly", "allow_objects", "convert")


def resolved(config: Any) -> tuple[Any, dict[Any, Any] | list[Any]] | None:
    """Returns the schema and the entries of a config, or None for any other value.

    An entry that is a config itself is left as it is.
    """
    library = sys.modules.get("omegaconf")
    kinds = [getattr(library, name, None) for name in ("DictConfig", "ListConfig")]
    if library is None or type(config) not in kinds:
        return None
    content, metadata = vars(config)["_content"], vars(config)["_metadata"]
    types = (metadata.object_type, metadata.key_type, metadata.element_type)
    schema = (type(config), types, tuple(bool(config._get_flag(one)) for one in _FLAGS))
    if isinstance(content, dict):
        return schema, {key: _entry(config, key) for key in content}
    if isinstance(content, list):
        return schema, [_entry(config, at) for at in range(len(content))]
    return None


def _entry(config: Any, key: Any) -> Any:
    try:
        return config[key]
    except Exception:
        text = config._get_node(key)._value()
        if text == "???":
            return ("missing",)
        # A call may fill in what is missing, or have the resolver. The text can then name any key.
        root = sys.modules["omegaconf"].OmegaConf.to_container(config._get_root(), resolve=False)
        return ("unresolved", text, root)
