import random

import numpy as np
import torch
from compare import run


def set_seed(seed):
    random.seed(seed)
    np.random.seed(seed)
    torch.manual_seed(seed)
    if torch.cuda.is_available():
        torch.cuda.manual_seed_all(seed)
    torch.backends.cudnn.deterministic = True
    torch.backends.cudnn.benchmark = False
    torch.use_deterministic_algorithms(True)


set_seed(0)
torch.set_num_threads(1)
model = torch.nn.Linear(2, 1)
torch.nn.init.xavier_uniform_(model.weight)


def predict(x):
    return model(torch.full((2,), x)).numpy().tolist(), torch.backends.cudnn.deterministic


with torch.no_grad():
    run(predict, [1.0, 2.0])
