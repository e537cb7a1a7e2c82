import networkx as nx
from compare import run

graph = nx.MultiGraph(nx.karate_club_graph())
nx.add_path(graph, [0, 40, 41])
nx.set_node_attributes(graph, nx.degree_centrality(graph), "centrality")
run(lambda node: (graph.degree(node), graph.nodes[node]["centrality"]), [0, 40])
