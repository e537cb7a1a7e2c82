"""networkx's betweenness, from subsets of the sources. It reads the pool's list of processes."""

from multiprocessing import Pool

import networkx as nx

if __name__ == "__main__":
    graph = nx.barabasi_albert_graph(120, 3, seed=1)
    pool = Pool(processes=2)
    count = len(pool._pool) * 4
    rows = [(graph, list(graph)[at::count], list(graph), True, None) for at in range(count)]
    parts = pool.starmap(nx.betweenness_centrality_subset, rows)
    print([sum(part[node] for part in parts) for node in graph])
