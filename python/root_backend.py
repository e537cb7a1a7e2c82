"""The build backend of the repository's root: hatchling, run in this folder."""

import os

from hatchling.build import *  # noqa: F403

# Installers start a new process for each step of a build, and give it absolute paths.
os.chdir(os.path.dirname(os.path.abspath(__file__)))
