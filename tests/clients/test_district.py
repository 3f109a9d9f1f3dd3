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


def test_the_own_district_is_found_through_a_node_of_another_unless_the_context_forbids_it(cluster, library):
    context = cluster.folder / "one-node.toml"
    first, second, *_ = cluster.run("dev status --dir D")["nodes"]
    kept = [line for line in cluster.context.read_text().splitlines() if not line.startswith("endpoints")]

    def answering(only):
        own = [f'endpoints = ["{first["client"]}"]', f'district = "{second["district"]}"', f"only-endpoints = {only}"]
        context.write_text("\n".join([*own, *kept]))
        return library.do("nodes", "ops", context=context)

    wait_for("the own district", lambda: answering("false") == ["n1", "n2", "n2"])
    assert answering("true") == ["n1"] * 3
