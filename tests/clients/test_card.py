"""Linux gives the files of a FAT or exFAT card new inode numbers at any time. Only other bytes may keep the card."""

import mmap
import os

import pytest
from library import MIB, Failure


def test_a_card_whose_files_got_new_numbers_is_cleared(library, camera):
    films = [camera.record(size_bytes) for size_bytes in (MIB + 1, 1000, 0)]
    camera.take()
    for film in films:
        replace(film, film.read_bytes())
    assert library.do("clear") == len(films)
    camera.assert_cleared()


def replace(film, content):
    """Another inode takes the name, with the same time."""
    other = film.with_suffix(".new")
    other.write_bytes(content)
    copy_time(film.stat(), other)
    other.replace(film)


def overwrite(film, content):
    before = film.stat()
    film.write_bytes(content)
    copy_time(before, film)


@pytest.mark.parametrize("change", [replace, overwrite])
def test_other_bytes_of_the_same_size_and_time_keep_the_whole_card(change, library, camera):
    renumbered, film = camera.record(1000), camera.record(MIB + 1)
    camera.take()
    replace(renumbered, renumbered.read_bytes())
    content = film.read_bytes()
    change(film, content[:-1] + bytes([content[-1] ^ 1]))
    # A comparison that failed must not count as done the second time.
    for _ in range(2):
        with pytest.raises(Failure, match="KeepCard: .* has changed"):
            library.do("clear")
    assert set(camera.card.iterdir()) == set(camera.films)


def test_a_change_that_leaves_no_trace_in_the_times_keeps_the_card(library, camera):
    # FAT keeps no ctime. Elsewhere, a second write to a mapped page changes no time either.
    film = camera.record(1000)
    with film.open("r+b") as file, mmap.mmap(file.fileno(), 0) as mapped:
        mapped[0] = 0
        camera.take()
        mapped[0] = 1
        with pytest.raises(Failure, match="KeepCard: .* has changed"):
            library.do("clear")
    assert film.exists()


def test_a_file_that_is_replaced_during_the_permit_is_not_deleted(library, camera, liar_to):
    film, liar = camera.record(1000), liar_to("station")
    camera.take(context=liar.context)
    replace(film, film.read_bytes())
    liar.lies = {"ClearDevice": lambda _: replace(film, bytes(1000)) or {}}
    with pytest.raises(Failure, match="KeepCard: .* has changed"):
        library.do("clear")
    assert film.read_bytes() == bytes(1000)


def test_a_link_to_the_same_bytes_keeps_the_card(library, camera):
    film = camera.record(1, "a")
    camera.take()
    before = film.stat()
    # The link's size is that of the name which it holds.
    film.rename(camera.card / "b")
    film.symlink_to("b")
    copy_time(before, film)
    with pytest.raises(Failure, match="has changed|is not a regular file"):
        library.do("clear")
    assert film.is_symlink()


def copy_time(status, path):
    os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns), follow_symlinks=False)
