import gin
import training
from compare import run

gin.parse_config_file("training.gin")
gin.bind_parameter("train.depth", 3)
run(lambda x: training.train(x), [1, 2])
