"""A custom gradient accumulates in a tensor of the notebook, separately for each call."""

import torch

SLOPE = 1.0


class Round(torch.autograd.Function):
    @staticmethod
    def forward(context, x):
        return x.round()

    @staticmethod
    def backward(context, gradient):
        return gradient * SLOPE


weights = torch.tensor([0.4, 1.7], requires_grad=True)


def work(target):
    (Round.apply(weights) - target).square().sum().backward()
    return weights.grad


inputs = [1.0, 3.0]
# %% use
print(Round.apply(weights))
# %% change
SLOPE = 0.5
