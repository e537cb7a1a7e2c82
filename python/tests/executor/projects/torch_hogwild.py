"""PyTorch's Hogwild: calls train one model in shared memory, here in turns under a lock."""

import multiprocessing
from multiprocessing import Pool

import torch
import torch.multiprocessing


def keep(given):
    global lock
    lock = given
    torch.set_num_threads(1)


def train(model):
    x = torch.linspace(-1, 1, 16).reshape(8, 2)
    optimizer = torch.optim.SGD(model.parameters(), lr=0.1)
    with lock:
        for _ in range(5):
            optimizer.zero_grad()
            torch.nn.functional.mse_loss(model(x), x.sum(1, keepdim=True)).backward()
            optimizer.step()


if __name__ == "__main__":
    torch.manual_seed(1)
    model = torch.nn.Linear(2, 1)
    model.share_memory()
    with Pool(2, keep, (multiprocessing.Lock(),)) as pool:
        pool.map(train, [model] * 4)
    print(model.weight.tolist(), model.bias.tolist())
