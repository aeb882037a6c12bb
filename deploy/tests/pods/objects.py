"""The release whose pods are simulated."""

import base64

from chart.helm import render

RELEASE, NAMESPACE = "otp", "login"
SERVICE = f"{RELEASE}.{NAMESPACE}.svc.cluster.local"
SETTINGS = ["scaleDown.job=always", "config.log.format=text"]
# The drain time is a node's own default, which the load balancer examples rely on.
SETTINGS += ["config.http.drain_seconds=3"]


class Chart:
    """The chart's objects as the API server would store them. Secrets are generated only once, as with `lookup`."""

    def __init__(self):
        self.secrets, self.settings, self.objects = {}, [], {}
        # Objects created outside the chart, and the service account's files.
        self.others, self.account = {}, {}
        self.values_file = None
        self.update()

    def update(self, *settings):
        documents = render(self.values_file, [*SETTINGS, *self.settings, *settings], NAMESPACE, ["--is-upgrade"])
        # Hooks run before the objects are replaced.
        self.former = self.objects.get(("ConfigMap", RELEASE))
        self.objects = {(document["kind"], document["metadata"]["name"]): document for document in documents}
        for (kind, name), document in self.objects.items():
            if kind == "Secret":
                self.secrets.setdefault(name, {key: base64.b64decode(text) for key, text in document["data"].items()})
        self.nodes = self.objects["StatefulSet", RELEASE]["spec"]

    def marker(self):
        """Returns the data of the ConfigMap that marks the cluster as formed."""
        return self.others.get(f"{RELEASE}-founded", {}).get("data")

    def rules(self):
        """Returns the RBAC rules of the pods' service account."""
        return self.objects.get(("Role", RELEASE), {"rules": []})["rules"]

    def files(self, volume):
        """Returns a volume's files and their mode."""
        if "configMap" in volume:
            data = self.objects["ConfigMap", volume["configMap"]["name"]]["data"]
            if volume["configMap"].get("optional"):
                data = self.former["data"] if self.former else {}
            return {name: text.encode() for name, text in data.items()}, 0o644
        source = volume.get("projected") or volume["secret"]
        found = {}
        for part in source.get("sources", [volume]):
            if "secret" not in part:
                found |= self.account
                continue
            secret = part["secret"]
            data = self.secrets[secret.get("name") or secret["secretName"]]
            items = secret.get("items") or [{"key": key, "path": key} for key in data]
            found |= {item["path"]: data[item["key"]] for item in items}
        return found, source["defaultMode"]
