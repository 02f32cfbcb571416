"""Quorate's files during the installation of updates."""

from quorate.node.tasks.upgrade import unchanged


def test_files_get_their_content_mode_and_time_back(tmp_path):
    def state():
        return {each: (each.read_text(), each.stat().st_mode, each.stat().st_mtime_ns) for each in tmp_path.iterdir()}

    edited, opened, deleted = files = [tmp_path / name for name in "abc"]
    for file in files:
        file.write_text("ours")
        file.chmod(0o640)
    before = state()
    with unchanged(map(str, (*files, tmp_path / "missing"))):
        edited.write_text("of debconf")
        opened.chmod(0o644)
        deleted.unlink()
    assert state() == before
