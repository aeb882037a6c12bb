"""Runs the release's image with runc, and its chart with that image on the simulated Kubernetes of pods/."""

import json
import os
import secrets
import tarfile

import pytest

from artefacts import files
from artefacts.logins import Alice, over_https, write_users
from artefacts.production import PASSWORD
from chart import helm
from harness.client import Client
from harness.process import Process, attempt, require, run
from harness.wait import wait_for
from pods.load import Load
from pods.objects import RELEASE
from pods.world import World

pytestmark = pytest.mark.artefacts
USER, URL = 65532, "https://127.0.0.1:7480"


@pytest.fixture
def bundle(tmp_path):
    """The image as a runtime bundle, with the image's own user, entry point and command."""
    require("skopeo", "umoci", "runc")
    run("skopeo", "copy", f"docker-archive:{files.find(files.IMAGE)}", f"oci:{tmp_path}/layout:image")
    run("umoci", "unpack", "--image", f"{tmp_path}/layout:image", tmp_path / "bundle")
    return tmp_path / "bundle"


def read_from_image(name):
    with tarfile.open(files.find(files.IMAGE)) as archive:
        return json.load(archive.extractfile(name))


def test_image(bundle, tmp_path):
    spec = json.loads((bundle / "config.json").read_text())
    assert spec["process"]["user"]["uid"] == (bundle / "rootfs/var/lib/tessera").stat().st_uid == USER
    config = read_from_image(read_from_image("manifest.json")[0]["Config"])["config"]
    volume = tmp_path / "volume"
    volume.mkdir()
    os.chown(volume, USER, USER)
    spec["mounts"].append({"destination": "/etc/tessera", "source": str(volume), "type": "bind", "options": ["bind"]})
    spec["root"]["readonly"], spec["process"]["terminal"] = True, False
    # The container shares the test's private network.
    spec["linux"]["namespaces"] = [each for each in spec["linux"]["namespaces"] if each["type"] != "network"]
    runc, name = ["runc", "--root", tmp_path / "runc"], f"tessera-{secrets.token_hex(4)}"

    def container(arguments):
        (bundle / "config.json").write_text(json.dumps(spec | {"process": spec["process"] | {"args": arguments}}))
        return [*runc, "run", "--bundle", bundle, name]

    def tessera(arguments):
        command = [*config["Entrypoint"], *f"{arguments} --url {URL} --ca ca.pem --user olga --password {PASSWORD}".split()]
        return run(*runc, "exec", "--cwd", "/etc/tessera", name, *command)

    setup = "setup --dir /etc/tessera --host 127.0.0.1 --admin olga --admin-password-file -"
    run(*container(config["Entrypoint"] + setup.split()), input=PASSWORD)
    with Process(*container(spec["process"]["args"]), log=tmp_path / "node.log") as node:
        node.wait_for_port(7480)
        wait_for("the health check", lambda: attempt(*runc, "exec", name, *config["Healthcheck"]["Test"][1:]).returncode == 0)
        write_users(volume)
        Alice(tessera).check_login(over_https(Client(URL, ca=volume / "ca.pem")))
        assert node.stop() == 0


def test_chart(bundle, tmp_path, monkeypatch):
    monkeypatch.setattr(helm, "CHART", files.find(files.CHART))
    world = World(tmp_path, bundle / "rootfs")
    pod = world.chart.nodes["template"]["spec"]
    images = {container["image"] for container in pod["initContainers"] + pod["containers"]}
    [tag] = read_from_image("manifest.json")[0]["RepoTags"]
    # Runtimes complete a short name with one of these prefixes.
    assert images <= {tag.removeprefix(prefix) for prefix in ("", "docker.io/", "docker.io/library/")}
    world.scale(3)
    world.job(world.chart.objects["Pod", f"{RELEASE}-test"]["spec"])
    load = Load(world, 3)
    with load.running():
        load.more(3)
    load.check("logins")
