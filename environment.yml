# Node, Python, a Jupyter kernel and acme. In a clone: conda env create -f environment.yml
name: acme
channels:
  - conda-forge
  - nodefaults
dependencies:
  - nodejs>=22.18
  - python>=3.10
  - h5py
  - ipykernel
  - pandas
  # What acme needs, so that pip does not fetch it.
  - cloudpickle>=3
  - cryptography
  - distributed>=2025.4
  - numpy
  - pip
  - pip:
      - ./python
