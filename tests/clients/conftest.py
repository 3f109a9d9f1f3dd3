"""All tests share one cluster, and each has a camera of its own. run.sh starts them."""

import contextlib
import itertools
import os

import pytest

pytest.register_assert_rewrite("library")
# gRPC's handlers make a fork wait for its threads, and these tests fork only to start programs.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"

from cluster import Cluster  # noqa: E402
from liar import GrpcLiar, HttpLiar  # noqa: E402
from library import LANGUAGE, Camera, Library  # noqa: E402
from network import Network  # noqa: E402

collect_ignore = [] if LANGUAGE == "python" else ["test_model_pack.py", "test_python.py"]
numbers = itertools.count(1)


@pytest.fixture(scope="session")
def cluster(tmp_path_factory):
    with Cluster(tmp_path_factory.mktemp("cluster")) as cluster:
        cluster.start()
        yield cluster


@pytest.fixture(scope="session")
def library(cluster):
    with contextlib.closing(Library(cluster)) as library:
        yield library


@pytest.fixture
def camera(cluster, library, tmp_path):
    device = f"CAM{next(numbers)}"
    cluster.run("device add --unit U1 --type bwc", device)
    return Camera(library, tmp_path, device)


@pytest.fixture
def network(cluster):
    with contextlib.closing(Network(cluster)) as network:
        yield network
    assert not network.fault, "the fault never came"


@pytest.fixture
def liar_to(cluster):
    kind = GrpcLiar if LANGUAGE == "python" else HttpLiar
    with contextlib.ExitStack() as liars:
        yield lambda who: liars.enter_context(contextlib.closing(kind(cluster, who)))
