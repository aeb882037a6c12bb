"""A read-only mock of the Kubernetes API server for Helm's `lookup` function."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from harness.wait import simulate_latency

# The resource kinds that the chart uses, by API version.
KINDS = {
    "v1": ["ConfigMap", "PersistentVolumeClaim", "Pod", "Secret", "Service", "ServiceAccount"],
    "apps/v1": ["StatefulSet"],
    "batch/v1": ["CronJob", "Job"],
    "gateway.networking.k8s.io/v1": ["BackendTLSPolicy", "HTTPRoute"],
    "networking.k8s.io/v1": ["Ingress", "NetworkPolicy"],
    "policy/v1": ["PodDisruptionBudget"],
    "rbac.authorization.k8s.io/v1": ["Role", "RoleBinding"],
}


def plural(kind):
    """Returns the resource name used in API paths."""
    word = kind.lower()
    return word[:-1] + "ies" if word.endswith("y") else word + ("es" if word.endswith("s") else "s")


def root(version):
    """Returns the base path of an API version."""
    return f"/api/{version}" if "/" not in version else f"/apis/{version}"


class Server(ThreadingHTTPServer):
    # Helm asks for all API groups at once. A connection that overflows the default queue of 5 waits a second.
    request_queue_size = 64


class Cluster:
    """A context manager that serves objects as described in the Kubernetes API reference."""

    def __init__(self, *objects):
        self.objects = {}
        for found in objects:
            prefix = f"{root(found['apiVersion'])}/namespaces/login/{plural(found['kind'])}"
            self.objects[f"{prefix}/{found['metadata']['name']}"] = found
        cluster = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self):  # pylint: disable=invalid-name
                simulate_latency()
                status, reply = cluster.answer(self.path.split("?")[0])
                text = json.dumps(reply).encode()
                self.send_response(status)
                self.send_header("Content-Type", "application/json")
                self.send_header("Content-Length", str(len(text)))
                self.end_headers()
                self.wfile.write(text)

            def log_message(self, *_):
                """Suppresses request logging."""

        self.server = Server(("127.0.0.1", 0), Handler)

    def answer(self, path):
        """Returns the response status and body."""
        groups = [version for version in KINDS if "/" in version]
        if path == "/version":
            return 200, {"major": "1", "minor": "33", "gitVersion": "v1.33.0"}
        if path == "/api":
            return 200, {"kind": "APIVersions", "versions": ["v1"]}
        if path == "/apis":
            versions = [{"groupVersion": version, "version": version.split("/")[1]} for version in groups]
            found = [
                {"name": each["groupVersion"].split("/")[0], "versions": [each], "preferredVersion": each} for each in versions
            ]
            return 200, {"kind": "APIGroupList", "apiVersion": "v1", "groups": found}
        for version, kinds in KINDS.items():
            if path == root(version):
                resources = [{"name": plural(kind), "namespaced": True, "kind": kind, "verbs": ["get"]} for kind in kinds]
                return 200, {"kind": "APIResourceList", "apiVersion": "v1", "groupVersion": version, "resources": resources}
        if path in self.objects:
            return 200, self.objects[path]
        return 404, {"kind": "Status", "apiVersion": "v1", "status": "Failure", "reason": "NotFound", "code": 404}

    def __enter__(self):
        # A short poll interval keeps shutdown fast.
        threading.Thread(target=self.server.serve_forever, kwargs={"poll_interval": 0.01}, daemon=True).start()
        return f"http://127.0.0.1:{self.server.server_address[1]}"

    def __exit__(self, *_):
        self.server.shutdown()
        self.server.server_close()
