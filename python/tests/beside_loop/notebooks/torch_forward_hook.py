"""A hook of a network that is an argument writes to a variable of the notebook."""

import torch
from torch import nn

torch.manual_seed(0)
net = nn.Sequential(nn.Conv1d(1, 2, 3), nn.BatchNorm1d(2), nn.ReLU()).eval()
activations = []
net[1].register_forward_hook(lambda module, given, output: activations.append(output))


@torch.no_grad()
def work(batch, net):
    net(batch)
    return activations.pop()


inputs = torch.randn(4, 1, 5).split(2)
arguments = {"net": net}
# %% use
work(inputs[0], net)
# %% change
net.train()
