"""Validates objects against the schemas of Kubernetes and of custom resources."""

import functools
import json

KUBERNETES = ["1.29", "1.33"]

TEXT = {"type": "string", "minLength": 1}


def strict_object(required, **properties):
    """Returns the schema of an object that allows only the given properties."""
    return {"type": "object", "additionalProperties": False, "required": required, "properties": properties}


ISSUER = strict_object(["name"], name=TEXT, kind={"enum": ["Issuer", "ClusterIssuer"]}, group=TEXT)
REFERENCE = strict_object(["group", "kind", "name"], group={"type": "string"}, kind=TEXT, name=TEXT)
SECRET_KEY = strict_object(["name", "key"], name=TEXT, key=TEXT)
# Schemas for the custom resource fields that the chart uses, based on the CRDs of cert-manager 1, the Prometheus operator
# and the Gateway API.
CUSTOM = {
    ("cert-manager.io/v1", "Issuer"): strict_object(["selfSigned"], selfSigned=strict_object([])),
    ("cert-manager.io/v1", "Certificate"): strict_object(
        ["secretName", "issuerRef"],
        secretName=TEXT,
        commonName={"type": "string", "maxLength": 64},
        dnsNames={"type": "array", "items": TEXT, "minItems": 1},
        isCA={"type": "boolean"},
        usages={"type": "array", "items": {"enum": ["cert sign", "crl sign", "server auth", "client auth"]}},
        duration={"type": "string", "pattern": "^[0-9]+h$"},
        privateKey=strict_object(
            [],
            algorithm={"enum": ["RSA", "ECDSA", "Ed25519"]},
            size={"type": "integer"},
            encoding={"enum": ["PKCS1", "PKCS8"]},
            rotationPolicy={"enum": ["Never", "Always"]},
        ),
        issuerRef=ISSUER,
    ),
    ("monitoring.coreos.com/v1", "ServiceMonitor"): strict_object(
        ["selector", "endpoints"],
        selector=strict_object(["matchLabels"], matchLabels={"type": "object"}),
        jobLabel=TEXT,
        endpoints={
            "type": "array",
            "items": strict_object(
                ["port"],
                port=TEXT,
                path=TEXT,
                interval={"type": "string", "pattern": "^[0-9]+s$"},
                scheme={"enum": ["http", "https"]},
                relabelings={
                    "type": "array",
                    "items": strict_object(["action", "regex"], action={"enum": ["labeldrop"]}, regex=TEXT),
                },
                tlsConfig=strict_object([], serverName=TEXT, ca=strict_object(["secret"], secret=SECRET_KEY)),
            ),
        },
    ),
    ("monitoring.coreos.com/v1", "PrometheusRule"): strict_object(
        ["groups"],
        groups={
            "type": "array",
            "minItems": 1,
            "items": strict_object(
                ["name", "rules"],
                name=TEXT,
                interval=TEXT,
                rules={
                    "type": "array",
                    "minItems": 1,
                    "items": {
                        "type": "object",
                        "required": ["expr"],
                        "properties": {"for": {"type": "string"}, "expr": {"type": ["string", "integer"]}},
                    },
                },
            ),
        },
    ),
    ("gateway.networking.k8s.io/v1", "BackendTLSPolicy"): strict_object(
        ["targetRefs", "validation"],
        targetRefs={"type": "array", "minItems": 1, "items": REFERENCE},
        validation=strict_object(
            ["caCertificateRefs", "hostname"],
            caCertificateRefs={"type": "array", "minItems": 1, "maxItems": 8, "items": REFERENCE},
            hostname=TEXT,
        ),
    ),
    ("gateway.networking.k8s.io/v1", "HTTPRoute"): strict_object(
        ["parentRefs", "rules"],
        parentRefs={"type": "array", "items": strict_object(["name"], name=TEXT, namespace=TEXT, sectionName=TEXT)},
        hostnames={"type": "array", "items": TEXT},
        rules={
            "type": "array",
            "items": strict_object(
                ["backendRefs"],
                timeouts=strict_object(["request"], request=TEXT),
                backendRefs={
                    "type": "array",
                    "items": strict_object(["name", "port"], name=TEXT, port={"type": "integer", "minimum": 1}),
                },
            ),
        },
    ),
}


def validate(document):
    """Validates an object against the Kubernetes schema or its entry in `CUSTOM`."""
    validate_once(json.dumps(document))


@functools.cache
def validate_once(text):
    """Validation is slow, and most objects are the same for all values."""
    # Other tiers import this file without these packages.
    import jsonschema
    import kubernetes_validate

    document = json.loads(text)
    custom = CUSTOM.get((document["apiVersion"], document["kind"]))
    if custom is not None:
        jsonschema.validate(document["spec"], custom)
        return
    for version in KUBERNETES:
        kubernetes_validate.validate(document, version, strict=True)
