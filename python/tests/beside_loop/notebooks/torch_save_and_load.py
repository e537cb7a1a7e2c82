"""Calls save and load a whole network whose class is in the notebook."""

import torch
from torch import nn


class Net(nn.Module):
    def __init__(self, width):
        super().__init__()
        self.layer = nn.Linear(2, width)

    def forward(self, x):
        return activation(self.layer(x))


activation = torch.relu


def work(width):
    torch.manual_seed(width)
    torch.save(Net(width), f"net-{width}.pt")
    net = torch.load(f"net-{width}.pt", weights_only=False)
    return isinstance(net, Net), net(torch.ones(2)).detach()


inputs = [2, 3]
# %% use
work(4)
# %% change
activation = torch.tanh
