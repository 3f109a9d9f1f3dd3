"""Which node a library asks."""

import signal

from cluster import wait_for


def test_a_node_of_the_own_district_is_asked_while_it_answers(cluster, library):
    context = cluster.folder / "district.toml"
    nodes = cluster.run("dev status --dir D")["nodes"]

    def answering(district, **options):
        context.write_text(f'district = "{district}"\n{cluster.context.read_text()}')
        return library.do("nodes", "ops", context=context, **options)

    # The first answer tells which nodes are where, and names only those whose heartbeat has come.
    for node in nodes[1:]:
        wait_for("the own district", lambda node=node: answering(node["district"]) == ["n1", *[node["name"]] * 2])
    assert answering("elsewhere") == ["n1"] * 3
    cluster.signal(2, signal.SIGSTOP)
    try:
        assert "n3" not in answering(nodes[2]["district"], silence_s=3)
    finally:
        cluster.signal(2, signal.SIGCONT)
