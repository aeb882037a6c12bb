"""The scenarios of `./test kubernetes`. Each gets a release that is not installed yet."""

import contextlib
import fcntl
import json
import re
from concurrent.futures import ThreadPoolExecutor

from kube import faults, manual
from kube.logins import User
from kube.release import is_ready, wait_for

REPOSITORY = "registry.example.com/tessera"


def install(release):
    release.set_values(zoneLabel="topology.kubernetes.io/zone", radius={"enabled": True, "type": "ClusterIP"})
    voters = release.install()
    # The manual forwards a fixed port.
    with (release.options.output / "port.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        table = release.follow("connect")
    assert "NAME" in table and set(voters) <= set(table.split()), table
    release.sign_in()
    zones = {name: pod["spec"]["nodeName"].replace("node", "zone") for name, pod in release.pods().items()}
    assert {node["name"]: node["zone"] for node in release.status()["nodes"]} == zones
    check_radius(release)

    pods = release.pod_ids()
    with release.logins("secrets rendered again, and larger volumes"):
        check_generated_secrets(release)
        release.follow("resize")
    assert release.pod_ids() == pods, "pods were restarted"

    release.follow("stop")
    release.wait_for_pods(0)
    assert "--set replicas=3" in release.upgrade("--set replicas=1", fails=True)
    release.follow("start")
    assert release.wait_for_voters(3) == voters
    release.check_tokens()

    release.shell("helm uninstall otp -n login")
    release.wait_for_pods(0)
    release.follow("install")
    assert release.wait_for_voters(3) == voters
    release.check_tokens()

    with release.logins("a new API key for the jobs"):
        release.follow("api-key")
        check_helm_test_retries(release)


def configuration(release):
    """The chart applies a configuration file on install, upgrade and rollback."""

    def state():
        exported, history = (json.loads(release.shell(f"tessera config {name} --json")) for name in ("export", "history"))
        return sorted(exported.get("radius_clients", {})), history["current"]

    release.set_values(replicas=1, apply={"file": "[settings]\nDefaultMaxFailCount = 5", "prune": True})
    # Without `--wait`, the job has to wait for the cluster itself.
    release.shell("helm install otp deploy/helm/tessera -n login --create-namespace -f values.yaml")
    release.sign_in()
    assert release.shell("tessera config get DefaultMaxFailCount").strip() == "5"
    pods, (_, version) = release.pod_ids(), state()

    (release.directory / "vpn-secret").write_text("0123456789abcdef\n")
    client = '[radius_clients.vpn]\naddresses = ["192.0.2.10"]\nsecret = { from_file = "vpn-secret" }\n'
    (release.directory / "tessera.toml").write_text(client)
    release.follow("config-file")
    assert state() == (["vpn"], version + 1)
    release.upgrade("")
    assert state() == (["vpn"], version + 1)
    release.shell("helm rollback otp 1 -n login")
    assert state() == ([], version + 2)
    assert release.pod_ids() == pods, "pods were restarted"


def check_helm_test_retries(release):
    """`helm test` passes once a missing node is back."""
    release.kubectl("delete pod otp-test")
    scale_by_hand(release, 2)
    restarts = "get pod otp-test --ignore-not-found -o jsonpath='{.status.containerStatuses[0].restartCount}'"
    with ThreadPoolExecutor() as executor:
        test = executor.submit(release.shell, "helm test otp -n login")
        wait_for("a failed attempt", lambda: int(release.kubectl(restarts) or 0))
        scale_by_hand(release, 3)
    test.result()


def check_radius(release):
    secret = release.shell("tessera radius client add vpn --address 10.0.0.0/8 --realm office").split()[-1]
    request = f'User-Name=alice,User-Password="{release.users[0].next_password()}",Message-Authenticator=0x00'
    server = f"otp-radius.{release.namespace}.svc.cluster.local"
    assert "Access-Accept" in release.shell(f"echo '{request}' | radclient -r 20 {server} auth {secret}")


def check_generated_secrets(release):
    """Kubernetes rejects every Secret that is rendered again without cluster access."""
    secrets = release.secrets()
    render = "helm template otp deploy/helm/tessera -n login -f values.yaml --show-only templates/secrets.yaml"
    assert "immutable" in release.shell(f"{render} | kubectl -n login apply -f -", fails=True)
    assert release.secrets() == secrets


def image_tags(release):
    return {pod["spec"]["containers"][0]["image"].split(":")[-1] for pod in release.pods().values()}


def upgrade(release):
    voters, secrets = release.install(), release.secrets()
    with release.logins("upgrade"), release.quiet_logs():
        release.follow("upgrade", version="next")
        assert image_tags(release) == {"next"} and release.wait_for_voters(3) == voters
    with release.logins("rollback"), release.quiet_logs():
        release.follow("rollback")
        assert image_tags(release) == {"0.5.0"} and release.wait_for_voters(3) == voters
    with release.logins("invalid configuration and rollback"):
        release.upgrade("--set config.http.no_such_key=1 --wait --timeout 20s", fails=True)
        wait_for("the pod's error", lambda: "no_such_key" in release.kubectl("logs otp-2 -c provision", fails=None))
        release.follow("rollback")
        assert release.wait_for_voters(3) == voters
    assert release.secrets() == secrets


def previous(release):
    """Upgrades all pods but one from the latest release, rolls them back, and then upgrades all."""
    release.use_checkout(release.options.sources / "previous")
    release.set_values(image={"repository": REPOSITORY, "tag": "previous"})
    # That release admits every client, and the upgrade has to keep them.
    release.admits_clients = False
    voters, secrets, old_level = release.install(), release.secrets(), release.status()["format_level"]
    idle_user = User(release, "carol", keep_alive=False)
    release.give_token(idle_user)
    release.use_checkout(manual.ROOT)

    @contextlib.contextmanager
    def step(name, *tags):
        """Ends when the pods run these images. No login may fail, and an OTP used before the step must stay used."""
        password = idle_user.next_password()
        assert idle_user.login(password)
        with release.logins(name):
            yield
            wait_for(f"the images {tags}", lambda: image_tags(release) == set(tags))
            assert release.wait_for_voters(3) == voters
        assert not idle_user.login(password), "a used OTP was accepted"

    # Kubernetes leaves the pods below the partition as they are.
    set_partition = """patch statefulset otp --type merge -p '{"spec": {"updateStrategy": {"rollingUpdate": %s}}}'"""
    release.kubectl(set_partition % '{"partition": 1}')
    with step("upgrade of two pods from the latest release", "previous", "next"):
        release.shell("helm upgrade otp deploy/helm/tessera -n login --reuse-values --set-string image.tag=next --wait")
        wait_for("two upgraded pods", lambda: release.get("statefulset otp")["status"].get("updatedReplicas") == 2)
    assert release.status()["format_level"] == old_level
    with step("rollback to the latest release", "previous"):
        release.follow("rollback")
    assert release.status()["format_level"] == old_level
    release.kubectl(set_partition % "null")
    release.shell("tessera token init --type totp --owner admin --realm linotp_admins")
    with step("upgrade of all pods", "next"), release.recorded_logs():
        release.follow("upgrade", version="next")
        wait_for("the newest format level", lambda: has_newest_level(release))
        release.shell("helm test otp -n login")
    print(f"{release.namespace}: format level {old_level}, then {release.status()['format_level']}")
    assert release.secrets().items() >= secrets.items()
    check_generated_secrets(release)


def has_newest_level(release):
    status = release.status()
    return all(node["level"] == status["format_level"] for node in status["nodes"])


def scaling(release):
    voters, pods = release.install(), release.pod_ids()
    with release.logins("3 to 5, and a rollback to 3"):
        release.follow("scale-up")
        grown = release.wait_for_voters(5)
        if release.helm == 4:
            scale_by_hand(release, 4, 5)
            release.wait_for_voters(5)
            assert "conflict with" in release.follow("rollback", fails=True)
            assert release.wait_for_voters(5) == grown, "the failed rollback removed nodes"
            release.shell("helm rollback otp 1 -n login --force-conflicts --wait")
        else:
            release.follow("rollback")
        assert release.wait_for_voters(3) == voters
    with release.logins("3 to 5 on used volumes, an interrupted scale-down, and 5 to 3"):
        release.follow("scale-up")
        assert release.wait_for_voters(5)["otp-3"] > max(grown.values()), "a node ID was reused"
        interrupt_scale_down(release)
        release.follow("scale-down")
        assert release.wait_for_voters(3) == voters
    assert release.pod_ids() == pods, "pods were restarted"
    with release.logins("kubectl scale, rejected scale-downs, and 3 to 1"):
        scale_by_hand(release, 2, 3)
        assert "no nodes removed" in release.upgrade("--set replicas=1,persistence.size=9Gi", fails=True)
        if release.helm == 4:
            error = release.upgrade("--set replicas=1", fails=True)
            release.shell(re.search("`(kubectl .*)`", error)[1])
        assert release.wait_for_voters(3) == voters
        with faults.rejected_updates(release):
            assert "change freeze" in release.upgrade("--set replicas=1", fails=True)
        assert release.wait_for_voters(3) == voters, "the rejected upgrade removed nodes"
        release.upgrade("--set replicas=1 --wait")
        assert release.wait_for_voters(1) == {"otp-0": voters["otp-0"]}


def scale_by_hand(release, *sizes):
    """Makes kubectl the owner of the `replicas` field."""
    for replicas in sizes:
        release.kubectl(f"scale statefulset otp --replicas={replicas}")
        release.wait_for_pods(replicas)


def interrupt_scale_down(release):
    """Runs only the job, as if Helm had been killed after it. No voter is lost, even if its pod restarts later."""
    voters = release.wait_for_voters(5)
    render = "helm template otp deploy/helm/tessera -n login -f values.yaml --set scaleDown.job=always"
    release.shell(f"{render} --show-only templates/scale-down.yaml | kubectl -n login create -f -")
    release.kubectl("wait job/otp-scale-down --for=condition=Complete --timeout=5m")
    assert release.wait_for_voters(5) == voters
    release.kubectl("delete pod otp-4")
    assert release.wait_for_voters(5)["otp-4"] > voters["otp-4"], "the pod should have joined as a new node"


def backup(release):
    release.install()
    with release.logins("helm test and backup with a late network"):
        faults.with_late_network(release, lambda: release.shell("helm test otp -n login"))
        faults.with_late_network(release, lambda: release.follow("backup"))
    assert not release.get("job otp-backup-now")["status"].get("failed")
    # Without logins, so that the counters in this backup are known.
    release.kubectl("create job last-backup --from=cronjob/otp-backup")
    release.kubectl("wait job/last-backup --for=condition=Complete --timeout=5m")
    name = max(re.findall(r"tessera-\w+\.backup", release.follow("list-backups")))
    assert name in release.kubectl("logs job/last-backup")
    release.follow("stop")
    release.follow("restore", backup=name)
    release.name = "otp2"
    release.sign_in()
    release.wait_for_voters(3)
    for user in release.users:
        user.counter += 10
    release.check_tokens()


def recovery(release):
    release.install()
    release.follow("backup")
    release.shell("tessera token init --type totp --serial PHONE --owner admin --realm linotp_admins")
    release.shell("helm test otp -n login")
    with release.logins("recovering the Owner"):
        assert "token PHONE disabled" in release.follow("recover-owner")
        release.sign_in()
    release.follow("stop")
    release.follow("export")
    assert sorted(re.findall(r"otp-export-\w+\.(\w+)", release.follow("list-backups"))) == ["backup", "jsonl"]
    assert "last entry" in release.follow("recover")
    release.sign_in()
    release.wait_for_voters(3)
    for user in release.users:
        user.counter += 10
    release.check_tokens()
    assert "PHONE" in release.shell("tessera audit search --action admins/recover --json")


def gitops(release):
    release.set_values(rbac={"create": False})
    release.follow("own-secrets")
    secrets = release.secrets()
    release.follow("apply")
    release.follow("marker")
    voters, pods = release.enroll(), release.pod_ids()
    for with_job in (True, False):
        with release.logins(f"3 to 5 to 3 {'with' if with_job else 'without'} the job"):
            release.set_values(replicas=5)
            release.follow("apply")
            release.wait_for_voters(5)
            release.set_values(replicas=3)
            if with_job:
                release.follow("apply-job")
                assert len(release.status()["nodes"]) == 5
            release.follow("apply")
            release.wait_for_pods(3)
            assert not with_job or len(release.status()["nodes"]) == 3
            assert release.wait_for_voters(3) == voters
    assert release.secrets() == secrets and release.pod_ids() == pods
    with release.logins("a pod deleted afterwards"):
        release.kubectl("delete pod otp-1")
        assert release.wait_for_voters(3) == voters


def volumes(release):
    release.kubectl("create namespace login")
    release.follow("apply")
    check_generated_secrets(release)
    voters, leader = release.enroll(), release.leader()
    with release.logins("the leader's pod deleted, with stale DNS"), release.quiet_logs(), faults.stale_dns(release, leader):
        release.kubectl(f"delete pod {leader}")
        assert release.wait_for_voters(3) == voters
    with release.logins("a volume replaced"):
        release.follow("replace-volume")
        assert release.wait_for_voters(3)["otp-0"] > max(voters.values()), "a node ID was reused"

    release.follow("stop")
    release.kubectl("delete pvc data-otp-0 data-otp-1 data-otp-2")
    release.kubectl("scale statefulset otp --replicas=3")
    wait_for(
        "the first pod to find the marker",
        lambda: "a cluster already exists" in release.kubectl("logs otp-0 -c provision", fails=None),
    )
    assert {pod["status"]["phase"] for pod in release.pods().values()} == {"Pending"}
    release.follow("start-over")
    release.wait_for_pods(3)
    assert release.enroll()["otp-0"] == 1


def evict(release, pod, **options):
    body = json.dumps({"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": pod}})
    path = f"/api/v1/namespaces/{release.namespace}/pods/{pod}/eviction"
    return release.shell(f"echo '{body}' | kubectl create --raw {path} -f -", **options)


def hosts(release):
    release.kubectl(f"cordon {faults.CLIENT_HOST}")
    voters = release.install()
    with release.logins("eviction and drain"), release.quiet_logs():
        evict(release, "otp-1")
        assert "disruption budget" in evict(release, "otp-2", fails=True)
        release.wait_for_voters(3)
        host = release.pods()[release.leader()]["spec"]["nodeName"]
        release.follow("drain", host=host)
        assert release.wait_for_voters(3) == voters
        release.kubectl(f"uncordon {host}")

    leader = release.leader()
    host = release.pods()[leader]["spec"]["nodeName"]
    for user in release.users:
        user.retry_connecting = True
    # Each user may lose the request on a connection that was open to the dead pod.
    with release.logins("power loss on the leader's host", failures_per_user=1):
        release.wait_for_logins()
        faults.power_off(release, host)
        wait_for("Kubernetes to notice", lambda: not is_ready(release.pods()[leader]))
        release.wait_for_logins()
        release.follow("out-of-service", host=host)
        assert release.wait_for_voters(3) == voters


# Scenarios with their Helm versions, longest first.
PARALLEL = [(scenario, helm) for scenario in (scaling, gitops, upgrade, install, backup, previous) for helm in (4, 3)]
# `volumes` and `hosts` use Helm only to install the chart, so one version is enough.
PARALLEL.insert(4, (volumes, 4))
PARALLEL += [(recovery, 4), (configuration, 4)]
# These grow to five nodes. Several at once overload two cores, so that the nodes hold elections and logins time out.
LARGE = (scaling, gitops)
# This scenario leaves a host dead.
LAST = (hosts, 4)
