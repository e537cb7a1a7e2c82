"""Optimizers that are passed as arguments update the notebook's model."""

import torch
from torch import nn

torch.manual_seed(0)
X, y = torch.randn(16, 3), torch.randn(16, 1)
model = nn.Sequential(nn.Linear(3, 4), nn.Tanh(), nn.Linear(4, 1))


def work(optimizer):
    for _ in range(3):
        optimizer.zero_grad()
        loss = nn.functional.mse_loss(model(X), y)
        loss.backward()
        optimizer.step()
    return loss.item(), model.state_dict()


inputs = [torch.optim.SGD(model.parameters(), lr=0.1), torch.optim.Adam(model.parameters())]
# %% use
print(model, model(X), inputs[1].state_dict())
# %% change
inputs[0].param_groups[0]["lr"] = 0.2
