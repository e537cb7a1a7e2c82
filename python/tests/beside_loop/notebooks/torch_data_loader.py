"""A loader shuffles a dataset of the notebook."""

import torch
from torch.utils.data import DataLoader, Dataset


class Pairs(Dataset):
    def __init__(self, series):
        self.series = series

    def __len__(self):
        return len(self.series) - 1

    def __getitem__(self, index):
        return self.series[index], self.series[index + 1]


loader = DataLoader(Pairs(torch.arange(9.0)), batch_size=4, shuffle=True)


def work(seed):
    torch.manual_seed(seed)
    return [now @ later for now, later in loader]


inputs = [0, 1]
# %% use
print(len(loader), next(iter(loader)))
# %% change
loader.dataset.series[3] = -1
